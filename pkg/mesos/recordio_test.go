package mesos

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestRecordsAreReadOneByOne(t *testing.T) {
	t.Parallel()
	b := AppendRecord(AppendRecord(nil, []byte("one\n")), nil)
	r := NewRecords(bytes.NewReader(b), 10)
	for _, want := range []string{"one\n", ""} {
		if got, err := r.Next(); string(got) != want || err != nil {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
	}
	if _, err := r.Next(); !errors.Is(err, io.EOF) {
		t.Errorf("at the end: %v", err)
	}
	for _, bad := range []string{"x", "\n", "11\n12345678901", "6\nshort", "5", "-1\n", "99999999999999999999\n", "1\r\nx"} {
		if got, err := NewRecords(strings.NewReader(bad), 10).Next(); !errors.Is(err, dcos.ErrInvalid) {
			t.Errorf("%q: got %q, %v, want ErrInvalid", bad, got, err)
		}
	}
}

func FuzzRecords(f *testing.F) {
	f.Add([]byte("3\nabc0\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, total := NewRecords(bytes.NewReader(b), 1000), 0
		for {
			record, err := r.Next()
			if err != nil {
				return
			}
			if total += len(record) + 2; total > len(b) {
				t.Fatalf("%d bytes of records in %d", total, len(b))
			}
		}
	})
}
