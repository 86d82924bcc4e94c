package join

import (
	"errors"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/auth"
)

func TestOnlyTheFirstMasterOfTheListFoundsTheClusterAndOnlyIfThereIsNone(t *testing.T) {
	t.Parallel()
	list := []string{"a", "b", "c"}
	alone := func(addr, id string, masters ...string) asked {
		return asked{addr: addr, alone: &auth.Alone{ID: id, Masters: masters}}
	}
	a, b, c := alone("a", "1", list...), alone("b", "2", list...), alone("c", "3", list...)
	silent := asked{addr: "c", err: errors.New("connection refused")}
	for _, tt := range []struct {
		what          string
		self          string
		all           []asked
		founds, joins bool
		wait          string
	}{
		{"the first, all are alone", "1", []asked{a, b, c}, true, false, ""},
		{"another one, all are alone", "2", []asked{a, b, c}, false, false, "until the master a has founded"},
		{"one does not answer", "1", []asked{a, b, silent}, false, false, "waits for the master c: connection refused"},
		{"one is a member", "1", []asked{a, {addr: "b"}, silent}, false, true, ""},
		{"the lists differ", "1", []asked{a, alone("b", "2", "b", "c"), c}, false, false, "the master b lists other masters (b, c) than this one (a, b, c)"},
		{"not on the list", "4", []asked{a, b, c}, false, false, "this machine is none of them"},
	} {
		founds, joins, wait := (&gathering{self: tt.self, masters: list}).decide(tt.all)
		if founds != tt.founds || joins != tt.joins || !strings.Contains(wait, tt.wait) || (wait == "") != (tt.wait == "") {
			t.Errorf("%s: founds %v, joins %v, %q", tt.what, founds, joins, wait)
		}
	}
}
