package command

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

const (
	secret   = "USER=me\nPASSWORD=hunter2hunter2\n"
	userData = "#cloud-config\ntoken: agent-0123456789abcdef0123456789\n"
)

var launch = cloud.Launch{Rental: "r1", Type: "small", Zone: "a", UserData: userData}

// program returns a provider whose program is a shell script, which runs in the returned directory.
func program(t *testing.T, script string) (*Provider, string) {
	t.Helper()
	dir := t.TempDir()
	if err := errors.Join(os.Chmod(dir, 0o755), os.WriteFile(filepath.Join(dir, "p"), []byte("#!/bin/sh\ncd \"${0%/*}\"\n"+script), 0o755)); err != nil {
		t.Fatal(err)
	}
	p, err := Open(cloud.Config{Cluster: "c1", Secret: []byte(secret), Pool: &dcos.Pool{
		Name: "burst", Region: "north", Types: []dcos.MachineType{{Name: "small"}, {Name: "other"}},
		Provider: dcos.Provider{Command: &dcos.CommandProvider{Program: "p", Options: map[string]string{"image": "debian"}}},
	}}, dir)
	if err != nil {
		t.Fatal(err)
	}
	return p, dir
}

func refused(t *testing.T, err error, kind cloud.Kind, words string) {
	t.Helper()
	var e *cloud.Error
	if !errors.As(err, &e) || e.Kind != kind || !strings.Contains(e.Words, words) {
		t.Fatalf("got %#v, want kind %d and %q", err, kind, words)
	}
	if strings.Contains(e.Words, "hunter2") || strings.Contains(e.Words, "0123456789") || len(e.Words) > 1000 || strings.Contains(e.Words, "\n") {
		t.Errorf("not fit to be shown: %q", e.Words)
	}
}

func TestAProgramChecksStartsListsAndStops(t *testing.T) {
	t.Setenv("DCOS_TOKEN", "the master's own")
	p, dir := program(t, `cat >$1; echo busy >&2; test -z "$DCOS_TOKEN" || exit 1
		case $1 in
		check) printf %s '{"types": [{"name": "unasked"}, {"name": "small", "cpus": 2, "mem": 4096, "hourly": 0.0079}], "warnings": ["old\nimage"]}';;
		start) echo '{"id": 90071992547409931}';;
		list) printf '\357\273\277{"machines": [{"id": "a", "rental": "r1", "addresses": ["::ffff:192.0.2.1"], "noticeAt": "1970-01-01T00:00:02Z"},
			{"id": "b", "state": "ending"}, {"id": "c", "state": "failed", "cause": "hunter2hunter2"}, {"id": "d", "state": "gone"}]}\r\n';;
		esac`)
	offer, errCheck := p.Check(t.Context())
	m, errStart := p.Start(t.Context(), launch)
	list, errList := p.List(t.Context())
	if err := errors.Join(errCheck, errStart, errList); err != nil {
		t.Fatal(err)
	}
	var asked map[string]any
	text, err := os.ReadFile(filepath.Join(dir, "start"))
	if err := errors.Join(err, json.Unmarshal(text, &asked)); err != nil {
		t.Fatal(err)
	}
	small := dcos.MachineType{Name: "small", Size: resource.Set{CPUs: resource.Whole(2), Mem: resource.Whole(4096)}, Hourly: 7900}
	want := []any{
		cloud.Offer{Types: []dcos.MachineType{small}, Present: 2, Warnings: []string{"old image"}},
		cloud.Instance{ID: "90071992547409931", Rental: "r1", Type: "small", Zone: "a"},
		[]cloud.Instance{
			{ID: "a", Rental: "r1", Addresses: []string{"192.0.2.1"}, NoticeAt: 2000},
			{ID: "b", State: cloud.Ending},
			{ID: "c", State: cloud.Failed, Cause: "(secret)"},
			{ID: "d", State: cloud.Gone},
		},
		map[string]any{
			"version": 1.0, "action": "start", "cluster": "c1", "pool": "burst", "region": "north", "spot": false, "secret": secret,
			"options": map[string]any{"image": "debian"}, "rental": "r1", "type": "small", "zone": "a", "userData": userData,
		},
	}
	if d := cmp.Diff(want, []any{offer, m, list.Instances, asked}); d != "" {
		t.Error(d)
	}
	for _, id := range []string{"b", "d", "a stranger", "c"} {
		err := p.Stop(t.Context(), id)
		if text, _ := os.ReadFile(filepath.Join(dir, "stop")); err != nil || (len(text) > 0) != (id == "c") {
			t.Errorf("stop %s: %v; the program got %s", id, err, text)
		}
	}
}

func TestAnInstalledMachineGetsNoUserData(t *testing.T) {
	p, _ := program(t, `grep -q userData || echo '{"id": "rack1"}'`)
	p.conf.Pool.Provider.Command.Installed = true
	if _, err := p.Start(t.Context(), launch); err != nil {
		t.Error(err)
	}
}

func TestOnlyAClearRefusalIsSure(t *testing.T) {
	for _, tt := range []struct {
		script string
		kind   cloud.Kind
		words  string
	}{
		{`echo '{"error": {"kind": "capacity", "message": "sold out"}}'; exit 3`, cloud.Capacity, "`p start` refuses: sold out: add other types"},
		{`echo '{"error": {"kind": "login", "message": "hunter2hunter2?"}}'`, cloud.Login, "secret"},
		{`echo '{"error": {"kind": "odd", "message": "oh"}}'`, cloud.Unsure, "oh"},
		{`echo '{"id": "a"}'; echo first >&2; echo last >&2; exit 3`, cloud.Unsure, "exit status 3 (last)"},
		{`kill -9 $$`, cloud.Unsure, "killed"},
		{`:`, cloud.Unsure, `no "id"`},
		{`echo Starting; echo '{"id": "a"}'`, cloud.Unsure, "it printed `Starting {"},
		{`echo '{"id": "a"} {"id": "b"}'`, cloud.Unsure, "not one JSON object"},
		{`echo '{"id": "a", "rentl": "r1"}'`, cloud.Unsure, "rentl"},
		{`echo '{"id": "a", "rental": "r2"}'`, cloud.Unsure, "r2, not r1"},
		{`printf '\377\376\375'`, cloud.Unsure, "cannot be read"},
		{`cat`, cloud.Unsure, "cannot be read"},
		{`tail -c 100 >&2; exit 1`, cloud.Unsure, "(secret)"},
		{`head -c 50000000 /dev/zero`, cloud.Unsure, "more than 4 MiB"},
		{`head -c 1000000 /dev/zero | tr '\0' x >&2; exit 1`, cloud.Unsure, "exit status 1: try"},
	} {
		t.Run(tt.words, func(t *testing.T) {
			p, _ := program(t, tt.script)
			_, err := p.Start(t.Context(), launch)
			refused(t, err, tt.kind, tt.words)
		})
	}
}

func TestADoubtfulListIsNeverAnEmptyOne(t *testing.T) {
	for printed, words := range map[string]string{
		``: `no "machines"`, `{}`: `no "machines"`, `{"machines": null}`: `no "machines"`, `[]`: "not one JSON object",
		`{"machines": [{"id": "a"}`:                         "not one JSON object",
		`{"machines": [{"id": "a"}, {"id": "a"}]}`:          "twice",
		`{"machines": [{"id": "a"}, null]}`:                 "machine 2",
		`{"machines": [{"id": "a", "state": "off"}]}`:       "alive, failed",
		`{"machines": [{"id": "a\u001b"}]}`:                 "printable",
		`{"machines": [{"id": "a", "addresses": ["a.b"]}]}`: "IP addresses",
		`{"machines": [{"id": "a", "noticeAt": "soon"}]}`:   "noticeAt",
	} {
		p, _ := program(t, "printf %s '"+printed+"'")
		_, err := p.List(t.Context())
		refused(t, err, cloud.Unsure, words)
		refused(t, p.Stop(t.Context(), "a"), cloud.Unsure, words)
	}
}

func TestAProgramThatHangsIsKilledWithItsChildren(t *testing.T) {
	p, dir := program(t, "trap '' TERM; sleep 600 >pipe & wait")
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() {
		_, err := p.List(ctx)
		done <- err
	}()
	child, err := os.Open(filepath.Join(dir, "pipe")) // waits until the child runs
	cancel()
	if err != nil {
		t.Fatal(err)
	}
	defer child.Close()
	refused(t, <-done, cloud.Unsure, "without an answer")
	_ = child.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(child); err != nil {
		t.Errorf("the child lives on: %v", err)
	}
}

func TestOnlyAProgramThatOthersCannotChangeIsRun(t *testing.T) {
	for words, spoil := range map[string]func(dir string) error{
		"does not exist":    func(dir string) error { return os.Remove(dir + "/p") },
		"chmod +x":          func(dir string) error { return os.Chmod(dir+"/p", 0o644) },
		"/p, and the":       func(dir string) error { return os.Chmod(dir+"/p", 0o775) },
		"other users":       func(dir string) error { return os.Chmod(dir, 0o777) },
		"and its line ends": func(dir string) error { return os.WriteFile(dir+"/p", []byte("#!/bin/sh\r\n"), 0o755) },
	} {
		p, dir := program(t, `echo '{"machines": []}'`)
		if err := spoil(dir); err != nil {
			t.Fatal(err)
		}
		var e *cloud.Error
		if _, err := p.List(t.Context()); !errors.As(err, &e) || e.Kind == cloud.Unsure || !strings.Contains(e.Words, words) {
			t.Errorf("got %v, want %q", err, words)
		}
	}
	p, dir := program(t, "")
	_, err := Open(p.conf, "")
	refused(t, err, cloud.Permission, "pool_programs")
	for _, name := range []string{"", "..", "../p", dir + "/p"} {
		p.conf.Pool.Provider.Command.Program = name
		_, err := Open(p.conf, dir)
		refused(t, err, cloud.Invalid, "without a directory")
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte(`{"machines": [{"id": 1, "addresses": ["::1"], "noticeAt": "2030-01-31T12:00:00Z"}]}`))
	f.Add([]byte(`{"id": "a", "types": [{"name": "small", "cpus": 1, "mem": 1e3, "hourly": 0.1}]}`))
	f.Fuzz(func(t *testing.T, out []byte) {
		a, _ := decode(out)
		all, _ := a.instances()
		if m, err := a.started(launch); err == nil {
			all = append(all, m)
		}
		for _, m := range all {
			if m.ID == "" || len(m.ID) > maxName {
				t.Errorf("got %+v", m)
			}
		}
		if o, _ := a.offer([]string{"small"}); len(o.Types) > 0 && (o.Types[0].Hourly < 0 || o.Types[0].Size.Mem <= 0) {
			t.Errorf("got %+v", o)
		}
	})
}

func TestATypeHasTheDiskThatTheProgramTells(t *testing.T) {
	p, _ := program(t, `case $1 in
		check) echo '{"types": [{"name": "small", "cpus": 2, "mem": 4096, "disk": 500000}, {"name": "other", "cpus": 2, "mem": 4096}]}';;
		list) echo '{"machines": []}';;
		esac`)
	got, err := p.Check(t.Context())
	if err != nil || len(got.Types) != 2 || got.Types[0].Size.Disk != resource.Whole(500000) || got.Types[1].Size.Disk != 0 {
		t.Errorf("got %+v, %v", got.Types, err)
	}
}
