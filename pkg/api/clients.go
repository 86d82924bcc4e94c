package api

import (
	"net/http"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
)

// ClientKind tells which form of Marathon's documents a client can read.
type ClientKind int

// The kinds of clients.
const (
	OpenClient   ClientKind = iota // reads Marathon's form, and ignores unknown fields
	OwnClient                      // package client, whose variables are texts
	ClosedClient                   // marathon-python, which fails at unknown fields
)

// ClientOf tells the kind of a client by its headers. One that sends client.HeaderVariables says
// it itself, and nothing is guessed.
func ClientOf(r *http.Request) ClientKind {
	product, _, _ := strings.Cut(r.UserAgent(), "/")
	switch said := r.Header.Get(client.HeaderVariables); {
	case said == "text", product == "dcos":
		return OwnClient
	case said != "":
		return OpenClient
	case product == "python-requests" && r.Header.Get("Accept") == "application/json":
		return ClosedClient
	case likeOwnClient(r) && !slices.Contains([]string{"", "Go-http-client", "curl", "dcos-cli", "go-resty", "okhttp"}, product):
		return OwnClient
	}
	return OpenClient
}

// MayBeClosed reports whether a request for events may be that of a ClosedClient. Other programs send
// the same headers, so nothing may be left out for it.
func MayBeClosed(r *http.Request) bool {
	return strings.HasPrefix(r.UserAgent(), "python-requests/") && r.Header.Get(client.HeaderVariables) == ""
}

// likeOwnClient reports whether a request has the headers that the releases of package client
// before client.HeaderVariables send under any user agent.
func likeOwnClient(r *http.Request) bool {
	h := r.Header
	accept := h.Get("Accept")
	return strings.HasPrefix(h.Get("Authorization"), "token=") && h.Get("Accept-Encoding") == "gzip" &&
		(accept == "application/json" || strings.HasPrefix(accept, "application/vnd.dcos.")) &&
		(r.Method != http.MethodGet || h.Get("Content-Type") == "")
}
