package container

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestTheNetworksOfATaskComeFirstInItsSearchList(t *testing.T) {
	t.Parallel()
	const conf = "nameserver 10.0.0.1\ndomain old.example\nsearch corp.example\noptions edns0 ndots:0\n"
	if got := string(searching([]byte(conf), "")); got != conf {
		t.Errorf("without networks: %q", got)
	}
	want := "nameserver 10.0.0.1\noptions edns0 ndots:1\nsearch a.net.thisdcos.directory b.net.thisdcos.directory corp.example\n"
	if got := string(searching([]byte(conf), "a,b")); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	long := strings.Repeat("x", 60)
	lines := strings.Split(string(searching(nil, dcos.NetworksOf(long+"1", long+"2", long+"3"))), "\n")
	if len(lines) != 3 || len(strings.Fields(lines[0])) != 3 || len(lines[0]) > maxSearchLine || len(strings.Fields(lines[1])) != 4 {
		t.Errorf("got %q, want the two domains that musl can read, and then all", lines)
	}
}

func TestATaskMayAskToSearchForNamesWithDots(t *testing.T) {
	t.Parallel()
	for pair, want := range map[string]string{
		"RES_OPTIONS=rotate ndots:3": "_as-is.net.thisdcos.directory corp\noptions ndots:3\n", "RES_OPTIONS=ndots:0": "corp\n", "A=ndots:3": "corp\n",
	} {
		want = "search a.net.thisdcos.directory " + want
		if got := string(searchingWithDots([]byte("search corp .\n"), "a", []string{pair})); got != want {
			t.Errorf("%s: got %q, want %q", pair, got, want)
		}
	}
}
