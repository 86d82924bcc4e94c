package problem

import (
	"errors"
	"fmt"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestASentenceHasOnlyThePartsThatAreSet(t *testing.T) {
	t.Parallel()
	for want, r := range map[string]Reason{
		"":                                      {},
		"it is full: 0 MB are free":             {What: "it is full", Evidence: "0 MB are free"},
		"it is full: free space":                {What: "it is full", Cure: "free space"},
		"it is full: 0 MB are free; free space": {What: "it is full", Evidence: "0 MB are free", Cure: "free space"},
	} {
		if got := r.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestAWrappedErrorKeepsItsReason(t *testing.T) {
	t.Parallel()
	r := Reason{Kind: Undefined, Subject: "/db", What: "/db does not exist"}
	err := fmt.Errorf("app /web: %w", r.Invalid())
	if Of(err) != r || !errors.Is(err, dcos.ErrInvalid) || Words(err, dcos.ErrInvalid) != "app /web: /db does not exist" {
		t.Errorf("%v has the reason %+v", err, Of(err))
	}
	if got := Of(dcos.ErrInvalid); got != (Reason{}) {
		t.Errorf("a plain error has the reason %+v", got)
	}
}
