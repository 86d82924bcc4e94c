package mesos

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos"
)

// Errors whose statuses only Mesos' API uses.
var (
	errMedia  = errors.New("media type not supported")
	errAccept = errors.New("no acceptable media type")
	errNoCall = errors.New("not implemented")
)

// writeError writes an error as Mesos does: as plain text, with status 400 for
// invalid calls.
func writeError(w http.ResponseWriter, _ *http.Request, err error) {
	status, _, _ := api.StatusOf(err)
	text := err.Error()
	switch {
	case errors.Is(err, errMedia):
		status = http.StatusUnsupportedMediaType
	case errors.Is(err, errAccept):
		status = http.StatusNotAcceptable
	case errors.Is(err, errNoCall):
		status = http.StatusNotImplemented
	case status == http.StatusUnprocessableEntity:
		status = http.StatusBadRequest
	case status == http.StatusInternalServerError:
		text = "internal error"
	}
	api.Headers(w, status)
	http.Error(w, text, status)
}

// requestEncoding returns the encoding of a call.
func requestEncoding(r *http.Request) (mesos.Encoding, error) {
	name := r.Header.Get("Content-Type")
	e, ok := mesos.EncodingOf(name)
	switch {
	case name == "":
		return e, fmt.Errorf("%w: expected the header Content-Type, with %s or %s", dcos.ErrInvalid, mesos.JSON.MediaType(), mesos.Protobuf.MediaType())
	case !ok:
		return e, fmt.Errorf("%w: Content-Type %.80q, expected %s or %s", errMedia, name, mesos.JSON.MediaType(), mesos.Protobuf.MediaType())
	}
	return e, nil
}

// answerEncoding returns the encoding in which the client wants its answer.
func answerEncoding(r *http.Request) (mesos.Encoding, error) {
	e, ok := mesos.Accepted(r.Header.Values("Accept"))
	if !ok {
		return e, fmt.Errorf("%w: Accept %.80q, expected %s or %s", errAccept, r.Header.Get("Accept"), mesos.JSON.MediaType(), mesos.Protobuf.MediaType())
	}
	return e, nil
}
