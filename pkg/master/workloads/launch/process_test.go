package launch

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// named returns the set of the named capabilities.
func named(names ...string) uint64 {
	all, err := dcos.ParseCaps(names)
	if err != nil {
		panic(err)
	}
	return all
}

func withParameters(pairs ...string) *dcos.App {
	a := &dcos.App{Container: &dcos.Container{Image: "i"}}
	for _, p := range pairs {
		k, v, _ := strings.Cut(p, " ")
		a.Container.Parameters = append(a.Container.Parameters, dcos.Parameter{Key: k, Value: v})
	}
	return a
}

func TestCapabilitiesFollowDockerRun(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name  string
		given []string
		want  uint64
	}{
		{"one more", []string{"cap-add NET_ADMIN"}, dcos.DefaultCaps | named("NET_ADMIN")},
		{"with prefix and in lower case", []string{"cap-add cap_net_admin"}, dcos.DefaultCaps | named("NET_ADMIN")},
		{"one less", []string{"cap-drop CHOWN"}, dcos.DefaultCaps &^ named("CHOWN")},
		{"none but one, in any order", []string{"cap-add KILL", "cap-drop ALL"}, named("KILL")},
		{"all but one", []string{"cap-add ALL", "cap-drop SYS_ADMIN"}, dcos.AllCaps &^ named("SYS_ADMIN")},
		{"added wins over dropped", []string{"cap-drop KILL", "cap-add KILL"}, dcos.DefaultCaps},
		{"none", []string{"cap-drop ALL"}, 0},
	} {
		s := settingsOf(withParameters(tt.given...))
		if want := (&dcos.Caps{Bounding: tt.want, Effective: tt.want}); len(s.errors) > 0 || !cmp.Equal(s.Caps, want) {
			t.Errorf("%s: %+v, %v, want %v", tt.name, s.Caps, s.errors, dcos.CapNames(tt.want))
		}
	}
}

func TestEffectiveCapabilitiesAreThoseOfAnyUser(t *testing.T) {
	t.Parallel()
	raw, none := []string{"NET_RAW"}, []string{}
	for _, tt := range []struct {
		name string
		l    dcos.LinuxInfo
		want dcos.Caps
	}{
		{"effective alone bounds too", dcos.LinuxInfo{Effective: &raw}, dcos.Caps{Bounding: named("NET_RAW"), Effective: named("NET_RAW"), Ambient: true}},
		{"none at all", dcos.LinuxInfo{Effective: &none}, dcos.Caps{Ambient: true}},
		{"bounding alone keeps the default within it", dcos.LinuxInfo{Bounding: &raw}, dcos.Caps{Bounding: named("NET_RAW"), Effective: named("NET_RAW")}},
		{"both", dcos.LinuxInfo{Effective: &none, Bounding: &raw}, dcos.Caps{Bounding: named("NET_RAW"), Ambient: true}},
	} {
		s := settingsOf(&dcos.App{Container: &dcos.Container{Linux: &tt.l}})
		if len(s.errors) > 0 || s.Caps == nil || *s.Caps != tt.want {
			t.Errorf("%s: %+v, %v, want %+v", tt.name, s.Caps, s.errors, tt.want)
		}
	}
}

func TestParametersOfDockerRunReachTheLaunch(t *testing.T) {
	t.Parallel()
	a := withParameters("ulimit nofile=1024:4096", "ulimit core=-1", "ulimit nofile=10", "workdir /a/../b", "stop-signal 10", "stop-timeout 7",
		"entrypoint /e", "user web", "env A=b=c", "env B=x", "hostname h-1", "shm-size 2g", "pids-limit 9", "read-only true", "tty true")
	a.Env = map[string]string{"B": "own"}
	l := New(a, &dcos.Task{ID: "a.instance-1._app.1"}, &dcos.Node{})
	want := &dcos.Process{
		Rlimits: []dcos.Rlimit{{Kind: 4, Soft: dcos.Unlimited, Hard: dcos.Unlimited}, {Kind: 7, Soft: 10, Hard: 10}}, TTY: true, WorkDir: "/b", StopSignal: 10,
		Pids: 9, ShmBytes: 2 << 30, Entrypoint: []string{"/e"}, Hostname: "h-1", ReadOnly: true,
	}
	if d := cmp.Diff(want, l.Process); d != "" || len(CheckProcess(a)) > 0 {
		t.Errorf("%v\n%s", CheckProcess(a), d)
	}
	if l.User != "web" || l.KillGraceMillis != 7000 || l.Env["A"] != "b=c" || l.Env["B"] != "own" {
		t.Errorf("user %q, grace %d, env %v", l.User, l.KillGraceMillis, l.Env)
	}
	if plain := New(&dcos.App{Container: &dcos.Container{Image: "i"}}, &dcos.Task{ID: "a.instance-1._app.1"}, &dcos.Node{}); plain.Process != nil || plain.Limits != nil {
		t.Errorf("an app that asks for nothing: %+v, %+v", plain.Process, plain.Limits)
	}
}

func TestSignalsAreReadByNameAndNumber(t *testing.T) {
	t.Parallel()
	for v, want := range map[string]int{"SIGTERM": 15, "term": 15, "SIGWINCH": 28, "9": 9, "SIGRTMIN+3": 37, "64": 64, "SIGSYS": 31} {
		if got, err := parseSignal(v); err != nil || got != want {
			t.Errorf("%s: %d, %v, want %d", v, got, err, want)
		}
	}
	for _, v := range []string{"", "SIG", "0", "65", "-1", "RTMIN+31", "SIGNONE"} {
		if got, err := parseSignal(v); err == nil {
			t.Errorf("%q: %d, want an error", v, got)
		}
	}
}
