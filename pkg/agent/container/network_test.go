package container

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestNetworksAreRefusedWhereThereAreNone(t *testing.T) {
	b := newBench(t)
	s := b.spec(dcos.KindProcess, "a", "true")
	s.Bridge = &dcos.Bridge{}
	if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "container/bridge") {
		t.Errorf("got %v, want a refusal that names container/bridge", err)
	}
}

func TestNameserversOfTheMachineAloneAreLeftOut(t *testing.T) {
	dir := t.TempDir()
	stub, upstream := filepath.Join(dir, "stub"), filepath.Join(dir, "upstream")
	for file, text := range map[string]string{
		stub:     "search example.com\nnameserver 127.0.0.53\noptions edns0\n",
		upstream: "nameserver 192.0.2.1\nnameserver fe80::1%eth0\n",
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		files []string
		want  string
	}{
		{[]string{stub, upstream}, "nameserver 192.0.2.1\n"},
		{[]string{upstream, stub}, "nameserver 192.0.2.1\n"},
		{[]string{stub}, "search example.com\noptions edns0\n"},
		{[]string{filepath.Join(dir, "none")}, ""},
	} {
		if got := string(resolvConf(tt.files...)); got != tt.want {
			t.Errorf("%v: got %q, want %q", tt.files, got, tt.want)
		}
	}
}

func TestHostNamesOfTasksAreValid(t *testing.T) {
	for id, want := range map[dcos.TaskID]string{
		"a_B.instance-x._app.3":                     "a-b-instance-x",
		"web.instance-x._app.3":                     "web-instance-x",
		dcos.TaskID(strings.Repeat("-x.", 40)):      strings.Repeat("-x-", 21)[1:62],
		dcos.TaskID(strings.Repeat("x", 100) + "y"): strings.Repeat("x", 62) + "y",
	} {
		if got := hostnameOf(dcos.Spec{Task: id}); got != want {
			t.Errorf("%s: %q, want %q", id, got, want)
		}
	}
}
