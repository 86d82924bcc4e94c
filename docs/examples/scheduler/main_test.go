package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestCtrlCEndsTheWaitForAMaster(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	interrupt := make(chan os.Signal, 1)
	interrupt <- os.Interrupt
	s := &scheduler{master: &master{url: server.URL}}
	if _, err := s.subscribeAgain(interrupt); err == nil || !strings.Contains(err.Error(), "interrupted") {
		t.Errorf("got %v, want an interruption", err)
	}
}
