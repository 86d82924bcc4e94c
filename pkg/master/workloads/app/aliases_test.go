package app_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

func TestAliasesAreNamesOnTheOverlay(t *testing.T) {
	t.Parallel()
	r := &app.Reading{}
	a, err := r.Parse("/a", []byte(`{"cmd":"true","networks":[{}],"aliases":["My_DB","db","DB","a.b"]}`))
	if want := []string{"my_db", "db", "a.b"}; err != nil || !slices.Equal(app.Render(&a).Aliases, want) {
		t.Errorf("got %v, %v, want %v", a.Aliases, err, want)
	}
	for doc, want := range map[string]string{
		`"aliases":["db"]`:                           "names on a network of the overlay",
		`"networks":[{}],"aliases":["a..b"]`:         `got "a..b"`,
		`"networks":[{}],"aliases":["leader.mesos"]`: "own domains",
		`"networks":[{}],"aliases":["_http"]`:        `got "_http"`,
	} {
		if _, err := r.Parse("/a", []byte(`{"cmd":"true",`+doc+`}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", doc, err, want)
		}
	}
}
