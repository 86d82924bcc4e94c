package api

import (
	"net/http"

	"github.com/dcos-go/dcos/pkg/client"
)

// WithVariables returns a writer for answers with apps and pods, each in one call of Write. It gives
// variables that name secrets Marathon's form, except for package client, which can only read texts.
func WithVariables(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	if ClientOf(r) == OwnClient {
		return w
	}
	return marathonVariables{w}
}

type marathonVariables struct{ http.ResponseWriter }

// Write writes a whole document or event.
func (m marathonVariables) Write(doc []byte) (int, error) {
	if _, err := m.ResponseWriter.Write(client.MarathonJSON(doc)); err != nil {
		return 0, err
	}
	return len(doc), nil
}

// Unwrap is for http.ResponseController.
func (m marathonVariables) Unwrap() http.ResponseWriter { return m.ResponseWriter }
