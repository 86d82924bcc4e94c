package apitest

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/openapi"
	"github.com/dcos-go/dcos/pkg/lazy"
)

// maxChecked is how much of a sequence of documents is checked. Streams have no end.
const maxChecked = 256 << 10

// Checked returns h, with every exchange on /dcos/v1 compared with the OpenAPI
// document of the routes. It calls broken for each one that the document does not
// allow. It is stricter than the document in that answers have no unknown fields.
func Checked(h http.Handler, routes []api.Route, broken func(error)) http.Handler {
	document := sync.OnceValue(func() openapi.Document {
		d := openapi.Describe("test", routes)
		for _, s := range d.Components.Schemas {
			s.Others = false
		}
		return d
	})
	components := sync.OnceValues(func() (string, error) {
		text, err := json.Marshal(document().Components.Schemas)
		return string(text), err
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/dcos/v1/") || r.Method == http.MethodHead {
			h.ServeHTTP(w, r)
			return
		}
		e := &exchange{ResponseWriter: w, request: r.Clone(r.Context())}
		e.request.Body = struct {
			io.Reader
			io.Closer
		}{io.TeeReader(r.Body, &e.sent), r.Body}
		h.ServeHTTP(e, e.request)
		method, pattern, _ := strings.Cut(e.request.Pattern, " ") // the server's mux has set it
		op, ok := document().Paths[openapi.Path(pattern)][strings.ToLower(method)]
		if !ok || e.status == 0 { // no such route, or the client left first
			return
		}
		schemas, err := components()
		if err := errors.Join(err, e.checkRequest(op), e.checkAnswer(op, schemas)); err != nil {
			broken(fmt.Errorf("%s %s, answered with %d, does not fit the api.Doc of its route: %w", r.Method, r.URL, e.status, err))
		}
	})
}

// exchange records a request and its answer.
type exchange struct {
	http.ResponseWriter
	request      *http.Request
	sent, answer bytes.Buffer
	status       int
}

// WriteHeader records the status.
func (e *exchange) WriteHeader(status int) {
	if e.status == 0 {
		e.status = status
	}
	e.ResponseWriter.WriteHeader(status)
}

// Write records the body. It never cuts a single write, which holds a whole document.
func (e *exchange) Write(p []byte) (int, error) {
	if e.status == 0 {
		e.status = http.StatusOK
	}
	if e.answer.Len() < maxChecked {
		e.answer.Write(p)
	}
	return e.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController reach flushing and deadlines.
func (e *exchange) Unwrap() http.ResponseWriter { return e.ResponseWriter }

// checkRequest returns an error if the server accepted what the document does not offer.
func (e *exchange) checkRequest(op openapi.Operation) error {
	if e.status >= http.StatusBadRequest {
		return nil
	}
	query := e.request.URL.Query()
	for name := range query {
		if !slices.ContainsFunc(op.Parameters, func(p openapi.Parameter) bool { return p.In == "query" && p.Name == name }) {
			return fmt.Errorf("the parameter %s is not described", name)
		}
	}
	for _, p := range op.Parameters {
		if p.In == "query" && p.Required && !query.Has(p.Name) {
			return fmt.Errorf("the parameter %s is described as required", p.Name)
		}
	}
	if op.Body == nil || e.sent.Len() == 0 {
		return nil
	}
	return validate(op.Body.Content["application/json"].Schema, "{}", e.sent.Bytes())
}

func (e *exchange) checkAnswer(op openapi.Operation, schemas string) error {
	response, ok := op.Responses[strconv.Itoa(e.status)]
	if !ok {
		response, ok = op.Responses[fmt.Sprintf("%dXX", e.status/100)]
	}
	if !ok {
		return errors.New("the status is not described")
	}
	if len(response.Content) == 0 && e.answer.Len() == 0 {
		return nil
	}
	kind, _, _ := mime.ParseMediaType(e.Header().Get("Content-Type")) // "" is not described either
	media, ok := response.Content[kind]
	body := e.answer.Bytes()
	if e.Header().Get("Content-Encoding") == "gzip" {
		z, err := gzip.NewReader(&e.answer)
		if err != nil {
			return fmt.Errorf("unpack the answer: %w", err)
		}
		body, _ = io.ReadAll(io.LimitReader(z, maxChecked)) // a stream may break off anywhere
	}
	switch {
	case !ok:
		return fmt.Errorf("the media type %q is not described", kind)
	case media.Schema != nil:
		return validate(media.Schema, schemas, body)
	case media.Item != nil:
		return validate(media.Item, schemas, items(kind, body)...)
	}
	return nil
}

// items returns the complete documents of a sequence.
func items(kind string, body []byte) [][]byte {
	var out [][]byte
	for line := range bytes.Lines(body) {
		data, isData := bytes.CutPrefix(line, []byte("data: "))
		if bytes.HasSuffix(line, []byte("\n")) && (isData || kind != "text/event-stream") {
			out = append(out, data)
		}
	}
	return out
}

// compiled holds validators by the text of their schemas, since every test has a server
// of its own and compiling takes far longer than validating.
var compiled sync.Map

// validate checks documents against s. schemas is the JSON of those that s may refer to.
func validate(s *openapi.Schema, schemas string, documents ...[]byte) error {
	lazy.InitJSONSchema()
	validator, err := compile(s, schemas)
	if err != nil {
		return fmt.Errorf("compile the schema: %w", err)
	}
	for _, text := range documents {
		doc, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
		if err == nil {
			err = validator.Validate(doc)
		}
		if err != nil {
			return fmt.Errorf("%.300s: %w", text, err)
		}
	}
	return nil
}

func compile(s *openapi.Schema, schemas string) (*jsonschema.Schema, error) {
	text, err := json.Marshal(s)
	if err != nil {
		return nil, err
	}
	key := [2]string{string(text), schemas}
	known, _ := compiled.Load(key)
	if validator, ok := known.(*jsonschema.Schema); ok {
		return validator, nil
	}
	doc, err := jsonschema.UnmarshalJSON(strings.NewReader(fmt.Sprintf(`{"allOf":[%s],"components":{"schemas":%s}}`, text, schemas)))
	if err != nil {
		return nil, err
	}
	c := jsonschema.NewCompiler()
	if err := c.AddResource("urn:openapi", doc); err != nil {
		return nil, err
	}
	validator, err := c.Compile("urn:openapi")
	if err == nil {
		compiled.Store(key, validator)
	}
	return validator, err
}
