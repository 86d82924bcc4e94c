package workloads

import (
	"strings"
	"sync"
	"testing"
)

func TestLinesOfElementsAreWholeAndNumbered(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	var mu sync.Mutex
	one, two := &taskWriter{mu: &mu, to: &out, prefix: "[1] "}, &taskWriter{mu: &mu, to: &out, prefix: "[2] "}
	for i, text := range []string{"a", "x\n\ny", "b\nc", "z\n"} {
		if _, err := []*taskWriter{one, two}[i%2].Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := one.flush(); err != nil || out.String() != "[2] x\n[2] \n[1] ab\n[2] yz\n[1] c\n" || one.written != 4 {
		t.Errorf("got %q, %v, offset %d", out.String(), err, one.written)
	}
}
