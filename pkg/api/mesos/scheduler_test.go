package mesos

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// The tests of package framework drive the rest of the scheduler API through these handlers.
func TestAStreamThatHasEndedDoesNotWaitForItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, scheduler := net.Pipe()
		defer scheduler.Close()
		ended, began := make(chan struct{}), time.Now()
		defer cutOffAfter(ended, conn)()
		time.AfterFunc(time.Minute, func() { close(ended) })
		if _, err := conn.Write([]byte("unread")); err == nil || time.Since(began) != time.Minute+lastWords {
			t.Errorf("the write has returned %v after %v", err, time.Since(began))
		}
	})
}
