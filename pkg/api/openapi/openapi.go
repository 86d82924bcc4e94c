// Package openapi describes /dcos/v1 as an OpenAPI 3.1 document, made from the table of
// routes and the Go types that their api.Doc names.
//
// The same routes give the same bytes. Nothing is computed before somebody asks for the
// document. The package knows no route but its own, and checks no request.
package openapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
)

// The objects of OpenAPI, as far as they are used.
type (
	// Document is the description of an API.
	Document struct {
		OpenAPI    string                          `json:"openapi"`
		Info       map[string]string               `json:"info"`
		Paths      map[string]map[string]Operation `json:"paths"` // by path and lower-case method
		Components Components                      `json:"components"`
	}
	// Components are what operations refer to.
	Components struct {
		Schemas  Schemas                      `json:"schemas"`
		Security map[string]map[string]string `json:"securitySchemes"`
	}
	// Operation is a route.
	Operation struct {
		ID          string                `json:"operationId"`
		Summary     string                `json:"summary"`
		Description string                `json:"description"`
		Security    []map[string][]string `json:"security"` // with the grant that it needs
		Parameters  []Parameter           `json:"parameters,omitempty"`
		Body        *Body                 `json:"requestBody,omitempty"`
		Responses   map[string]Body       `json:"responses"` // by status, or 4XX and 5XX
	}
	// Parameter is a part of the path, a parameter in the query or a header.
	Parameter struct {
		Name        string  `json:"name"`
		In          string  `json:"in"`
		Description string  `json:"description,omitempty"`
		Required    bool    `json:"required,omitempty"`
		Schema      *Schema `json:"schema"`
	}
	// Body is a request's body or a response.
	Body struct {
		Description string           `json:"description"`
		Required    bool             `json:"required,omitempty"` // of a request
		Content     map[string]Media `json:"content,omitempty"`  // by media type
	}
	// Media is a body in one format.
	Media struct {
		Schema *Schema `json:"schema,omitempty"`
		// Item is the schema of each document of a sequence, which OpenAPI 3.1 cannot
		// express. It is itemSchema in 3.2.
		Item *Schema `json:"x-itemSchema,omitempty"`
	}
)

// Routes returns the route that serves the description of what routes returns. That is
// called at the first request, so it may return a table that contains this route.
func Routes(version string, routes func() []api.Route) api.Dialect {
	document := sync.OnceValues(func() ([]byte, error) { return json.Marshal(Describe(version, routes())) })
	return api.Dialect{Name: "openapi", WriteError: api.WriteProblem, Routes: []api.Route{{
		Method: http.MethodGet, Pattern: "/dcos/v1/meta/openapi.json", Access: api.LoggedIn,
		Doc: api.Doc{Summary: "Describe this API in OpenAPI 3.1", Answers: api.JSON(http.StatusOK, map[string]any{})},
		Handler: func(w http.ResponseWriter, r *http.Request) {
			text, err := document()
			if err != nil {
				api.WriteProblem(w, r, err)
				return
			}
			api.WriteJSON(w, http.StatusOK, json.RawMessage(text))
		},
	}}}
}

// Describe returns the document of those routes that are Documented. version is that of
// the program.
func Describe(version string, routes []api.Route) Document {
	d := Document{
		OpenAPI: "3.1.0",
		Info: map[string]string{
			"title": "dcos", "version": version,
			"description": "The API of a dcos cluster. Every master serves it, and forwards writes to the leader. Answers may gain fields.",
		},
		Paths: map[string]map[string]Operation{},
		Components: Components{Schemas: Schemas{}, Security: map[string]map[string]string{"bearer": {
			"type": "http", "scheme": "bearer", "description": "The token with which POST /acs/api/v1/auth/login answers.",
		}}},
	}
	for _, r := range routes {
		if !r.Documented() {
			continue
		}
		path := Path(r.Pattern)
		if d.Paths[path] == nil {
			d.Paths[path] = map[string]Operation{}
		}
		d.Paths[path][strings.ToLower(r.Method)] = operation(r, d.Components.Schemas)
	}
	return d
}

// Path returns a route's pattern as OpenAPI writes it.
func Path(pattern string) string { return strings.ReplaceAll(pattern, "...}", "}") }

func operation(r api.Route, schemas Schemas) Operation {
	op := Operation{ID: operationID(r), Summary: r.Doc.Summary, Parameters: parameters(r), Responses: responses(r, schemas)}
	switch r.Access {
	case api.Public:
		op.Security, op.Description = []map[string][]string{}, "Needs no login."
	case api.LoggedIn:
		op.Security, op.Description = []map[string][]string{{"bearer": {}}}, "Needs a login."
	case api.Permitted:
		grant := r.Need.Path + "=" + r.Need.Action
		op.Security, op.Description = []map[string][]string{{"bearer": {grant}}}, "Needs the grant `"+grant+"`."
		if r.Below {
			op.Description += " One on a path below counts for what lies there."
		}
	}
	if r.Acts() && !r.DryRun {
		op.Description += " Refuses `dryRun`."
	}
	op.Description = strings.TrimSpace(op.Description + " " + r.Doc.Details)
	if r.Doc.Body != nil {
		op.Body = &Body{Description: "Unknown fields are refused.", Required: true, Content: map[string]Media{"application/json": {Schema: request(r.Doc.Body)}}}
	}
	return op
}

// operationID returns a name such as postNodesByIdDrain, which lasts as long as the route.
func operationID(r api.Route) string {
	path := strings.ReplaceAll(strings.TrimPrefix(r.Pattern, "/dcos/v1/"), "{", "by/")
	words := strings.FieldsFunc(path, func(c rune) bool { return strings.ContainsRune("/}.-", c) })
	for i, word := range words {
		words[i] = strings.ToUpper(word[:1]) + word[1:]
	}
	return strings.ToLower(r.Method) + strings.Join(words, "")
}

func parameters(r api.Route) []Parameter {
	var out []Parameter
	for segment := range strings.SplitSeq(r.Pattern, "/") {
		if !strings.HasPrefix(segment, "{") {
			continue
		}
		p := Parameter{Name: strings.Trim(segment, "{.}"), In: "path", Required: true, Schema: request("")}
		if strings.HasSuffix(segment, "...}") {
			p.Description = "May contain slashes, escaped as %2F."
		}
		out = append(out, p)
	}
	for _, from := range r.Doc.Params {
		p := Parameter{Name: from.Name, In: "query", Description: from.Text, Required: from.Required, Schema: request(from.Type)}
		p.Schema.Enum = from.OneOf
		if from.Header {
			p.In = "header"
		}
		out = append(out, p)
	}
	if r.DryRun {
		out = append(out, Parameter{Name: "dryRun", In: "query", Description: "Check the request and say what it would do, but change nothing.", Schema: request(false)})
	}
	return out
}

func responses(r api.Route, schemas Schemas) map[string]Body {
	out := map[string]Body{}
	for _, a := range r.Doc.Answers {
		addAnswer(out, a, http.StatusText(a.Status)+".", schemas)
	}
	if r.DryRun && !r.Doc.SameWhenDry {
		addAnswer(out, api.JSON(http.StatusOK, client.DryRun{})[0], "With `dryRun`: what would be done.", schemas)
	}
	problem := map[string]Media{"application/problem+json": {Schema: schemas.Answer(client.Problem{})}}
	for class, text := range map[int]string{4: "The request was refused.", 5: "The cluster could not answer."} {
		out[fmt.Sprintf("%dXX", class)] = Body{Description: text + " Status and `code`: " + strings.Join(api.Codes(class), ", ") + ".", Content: problem}
	}
	return out
}

// addAnswer adds an answer to the responses, beside others of the same status.
func addAnswer(to map[string]Body, a api.Answer, text string, schemas Schemas) {
	status := strconv.Itoa(a.Status)
	b, ok := to[status]
	if !ok {
		b.Content = map[string]Media{}
	}
	if b.Description != text {
		b.Description = strings.TrimSpace(b.Description + " " + text)
	}
	switch before := b.Content[a.Media].Schema; {
	case a.Media == "":
	case a.Body == nil:
		b.Content[a.Media] = Media{}
	case a.Many:
		b.Content[a.Media] = Media{Item: schemas.Answer(a.Body)}
	case before != nil:
		b.Content[a.Media] = Media{Schema: &Schema{AnyOf: []*Schema{before, schemas.Answer(a.Body)}}}
	default:
		b.Content[a.Media] = Media{Schema: schemas.Answer(a.Body)}
	}
	to[status] = b
}
