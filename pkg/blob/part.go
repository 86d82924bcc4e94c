package blob

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Want asks an agent for a manifest of a registry, as a task would get it.
type Want struct {
	dcos.TagLookup
	Blob bool // the image's digest is that of a blob instead
	Head bool // the bytes are not needed; Docker Hub does not count that as a pull
}

// Part is a manifest, or a blob, which has only a body.
type Part struct {
	MediaType, Digest string
	Size              int64
	Body              io.ReadCloser `json:"-"`
}

// AnswerPart returns the other end of Remote.Part. It sends the part in JSON, followed by its body.
func AnswerPart(open func(context.Context, Want) (Part, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var want Want
		var p Part
		err := json.NewDecoder(io.LimitReader(r.Body, maxDocument)).Decode(&want)
		if err == nil {
			p, err = open(r.Context(), want)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		defer p.Body.Close()
		head, _ := json.Marshal(p) // it has only texts and numbers
		if _, err := io.Copy(w, io.MultiReader(bytes.NewReader(head), p.Body)); err != nil {
			panic(http.ErrAbortHandler) // or the body would seem complete
		}
	}
}

// Part has an agent fetch something from a registry. The caller closes its body.
func (dial Remote) Part(ctx context.Context, want Want) (p Part, _ error) {
	doc, _ := json.Marshal(want) // it has only texts and flags
	answer, err := dial.Do(ctx, http.MethodPost, "/part", bytes.NewReader(doc))
	if err != nil {
		return p, err
	}
	head := json.NewDecoder(io.LimitReader(answer, 1<<12))
	if err := head.Decode(&p); err != nil {
		answer.Close()
		return p, err
	}
	p.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(head.Buffered(), answer), answer}
	return p, nil
}
