package starter

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func withKey(t *testing.T, g gang, letter string) gang {
	t.Helper()
	g.key = filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(g.key, []byte(strings.Repeat(letter, 64)), 0o600); err != nil {
		t.Fatal(err)
	}
	return g
}

// pair returns the first member of a gang, whose second serves until the test ends.
func pair(t *testing.T) gang {
	t.Helper()
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g, ended := withKey(t, gang{peers: []string{"", l.Addr().String()}}, "a"), make(chan error)
	go func() { ended <- g.serveOn(t.Context(), l) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return g
}

func shell(text string) process {
	return process{[]string{"sh", "-c", text}, []string{"PATH=/usr/bin:/bin"}, "/no/such/place", strings.NewReader(""), io.Discard, io.Discard}
}

func TestACommandInAMemberHasStreamsAndAnExitCode(t *testing.T) {
	g, p := pair(t), shell(`cat; printf %s "$ODD" >&2; exit 7`)
	var output, errs bytes.Buffer
	data := strings.Repeat("all\x00\xffbytes", 500_000)
	p.input, p.output, p.errors, p.env = strings.NewReader(data), &output, &errs, append(p.env, "ODD=\xff &;\n")
	if code, err := g.run(t.Context(), 1, p); code != 7 || err != nil || output.String() != data || errs.String() != "\xff &;\n" {
		t.Errorf("exit code %d, %v, %d bytes, errors %q", code, err, output.Len(), &errs)
	}
	for text, want := range map[string]int{"kill -9 $$": 137, "exec no-such-program": 127} {
		if code, err := g.run(t.Context(), 1, shell(text)); code != want || err != nil {
			t.Errorf("%s: exit code %d, %v", text, code, err)
		}
	}
}

func TestAStoppedCallerWaitsForTheCommandsLastWords(t *testing.T) {
	g, p := pair(t), shell(`trap 'echo saved; exit 3' TERM; echo ready; while :; do sleep 0.1; done`)
	ctx, stop := context.WithCancel(t.Context())
	from, to := io.Pipe()
	p.output = to
	go func() {
		code, err := g.run(ctx, 1, p)
		fmt.Fprint(to, code, err)
		to.Close()
	}()
	said := bufio.NewReader(from)
	_, _ = said.ReadString('\n')
	stop()
	if rest, _ := io.ReadAll(said); string(rest) != "saved\n3 <nil>" {
		t.Errorf("it ends with %q", rest)
	}
}

func TestACommandEndsWhenItsCallerGoes(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	g, p := pair(t), shell("mkfifo "+fifo+"; trap 'echo ended >"+fifo+"; exit' TERM; echo ready; while :; do sleep 0.1; done")
	from, to := io.Pipe()
	from.Close()
	p.output, p.input = to, strings.NewReader(strings.Repeat("unread", 1<<20))
	if _, err := g.run(t.Context(), 1, p); err == nil {
		t.Fatal("output that nobody takes is no error")
	}
	if said, err := os.ReadFile(fifo); string(said) != "ended\n" {
		t.Errorf("%q, %v", said, err)
	}
}

func TestOnlyMembersOfTheAttemptRunCommands(t *testing.T) {
	g, mark := pair(t), filepath.Join(t.TempDir(), "mark")
	other := withKey(t, g, "b")
	if _, err := other.run(t.Context(), 1, shell("touch "+mark)); err == nil || !strings.Contains(err.Error(), "no member of this attempt") {
		t.Errorf("a server with another key: %v", err)
	}
	config, err := other.secure()
	if err != nil {
		t.Fatal(err)
	}
	config.VerifyConnection = nil
	for _, certificates := range [][]tls.Certificate{config.Certificates, nil} {
		own := config.Clone()
		own.Certificates = certificates
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+g.peers[1]+"/run?arg=/bin/mkdir&arg="+mark, nil)
		if res, err := (&http.Transport{TLSClientConfig: own, Protocols: onlyHTTP2()}).RoundTrip(req); err == nil {
			res.Body.Close()
			t.Errorf("a client with %d other keys is answered", len(certificates))
		}
	}
	if _, err := os.Stat(mark); err == nil {
		t.Error("a command has run")
	}
}

func TestAMemberKeepsTheVariablesThatDescribeIt(t *testing.T) {
	got := inMember([]string{"PATH=/a", "DCOS_RANK=0", "CUDA_VISIBLE_DEVICES=0"}, []string{"PATH=/b", "DCOS_RANK=1"})
	if !slices.Equal(got, []string{"PATH=/a", "DCOS_RANK=1"}) {
		t.Error(got)
	}
}

func TestTheSubnetHasAllMembers(t *testing.T) {
	for hosts, want := range map[string]string{"10.1.2.3": "10.1.2.0/30", "10.1.2.3 10.1.3.9": "10.1.2.0/23", "10.0.0.1 192.168.0.1": "", "fd00::1": "", "10.0.0.1 x": ""} {
		if got := subnetOf(strings.Fields(hosts)); got != want {
			t.Errorf("%s: %q, want %q", hosts, got, want)
		}
	}
}

func FuzzFramesGiveNoMoreThanTheyHold(f *testing.F) {
	f.Add([]byte("\x01\x00\x00\x00\x02hi\x03\x00\x00\x00\x07"))
	f.Fuzz(func(t *testing.T, answer []byte) {
		var out bytes.Buffer
		if code, _ := readFrames(bytes.NewReader(answer), &out, &out); code < 0 || code > 255 || out.Len() > len(answer) {
			t.Errorf("exit code %d, %d bytes", code, out.Len())
		}
	})
}
