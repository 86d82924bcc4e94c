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
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/batch"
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

func TestACommandGetsExportedFunctions(t *testing.T) {
	p := shell("")
	p.dir, p.args, p.env = "", []string{"bash", "-c", "work"}, append(p.env, "BASH_FUNC_work%%=() { exit 5; }")
	if code := p.run(t.Context(), nil); code != 5 {
		t.Errorf("exit code %d", code)
	}
}

func TestAProgramMayHaveAnEqualsSignInItsName(t *testing.T) {
	p := shell("")
	p.dir, p.args = t.TempDir(), []string{"./lr=0.1", "-c", "exit 5"}
	if err := os.Symlink("/bin/sh", filepath.Join(p.dir, "lr=0.1")); err != nil {
		t.Fatal(err)
	}
	if code := p.run(t.Context(), nil); code != 5 {
		t.Errorf("exit code %d", code)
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
	atStart := ownVariable + "=" + ownList(strings.Fields("PATH=/a DCOS_RANK=0 CUDA_VISIBLE_DEVICES=0 PORT=1"))
	got := inMember(strings.Fields("PATH=/a DCOS_RANK=0 CUDA_VISIBLE_DEVICES=0 PORT=29555 "+atStart), strings.Fields("PATH=/b DCOS_RANK=1 PORT=2"))
	if strings.Join(got, " ") != "DCOS_RANK=1 PORT=2 PATH=/a PORT=29555" {
		t.Error(got)
	}
}

func TestAnElementFailsWhenItsTimeIsUp(t *testing.T) {
	if code, err := within(time.Minute, []string{"sh", "-c", "exit 3"}); code != 3 || err != nil {
		t.Errorf("in time: exit code %d, %v", code, err)
	}
	if code, err := within(100*time.Millisecond, []string{"sh", "-c", "trap 'exit 0' TERM; sleep 30"}); code == 0 || err == nil {
		t.Errorf("late: exit code %d, %v", code, err)
	}
}

func TestLibrariesAreToldTheMembersInterface(t *testing.T) {
	for _, name := range []string{"GLOO_SOCKET_IFNAME", "NCCL_SOCKET_IFNAME"} {
		t.Setenv(name, "") // so that it is put back
		os.Unsetenv(name)
	}
	t.Setenv("DCOS_RANK", "0")
	if chooseInterface([]string{"127.0.0.1"}); os.Getenv("GLOO_SOCKET_IFNAME") != "lo" || os.Getenv("NCCL_SOCKET_IFNAME") != "=lo" {
		t.Error(os.Getenv("GLOO_SOCKET_IFNAME"), os.Getenv("NCCL_SOCKET_IFNAME"))
	}
}

func TestSrunPlacesTasksOnTheNamedNodesWithTheirOwnGPUs(t *testing.T) {
	t.Setenv("SLURM_NTASKS", "")
	t.Setenv("CUDA_VISIBLE_DEVICES", "")
	g := gang{peers: []string{"a:1", "b:1", "c:1"}}
	for args, want := range map[string]string{
		"":                          "0[] 1[] 2[]",
		"--nodes=1 --ntasks=1 -w c": "2[]",
		"--nodelist=c,b":            "2[] 1[]",
		"-N2 -w b":                  "1[] 0[]",
		"-w d":                      "",
		"-N4 -n4":                   "",
		"-N2 -n3 --gpus-per-task=2": "0[0,1] 0[2,3] 1[]",
		"-N1 -n2 --gpus-per-task=1 --gpu-bind=none": "0[] 0[]",
	} {
		o, command, _ := batch.ReadStep(strings.Fields(args + " x"))
		tasks, err := g.plan(o, command)
		var got []string
		for _, k := range tasks {
			_, gpus, _ := strings.Cut(strings.Join(k.env[len(os.Environ()):], " "), "CUDA_VISIBLE_DEVICES=")
			gpus, _, _ = strings.Cut(gpus, " ")
			got = append(got, fmt.Sprint(k.member, "[", gpus, "]"))
		}
		if strings.Join(got, " ") != want || (err != nil) != (want == "") {
			t.Errorf("%s: %v, %v", args, got, err)
		}
	}
}

func TestSrunCanEndAllTasksWhenOneFails(t *testing.T) {
	if code, err := srun([]string{"-n2", "-K", "sh", "-c", `[ $SLURM_PROCID = 1 ] || exec sleep 30; exit 3`}); code != 143 || err != nil {
		t.Errorf("exit code %d, %v", code, err)
	}
}

func TestAnElementGetsItsNumberFromTheList(t *testing.T) {
	for name, value := range map[string]string{batch.NumbersVariable: "10-30:10", "SLURM_ARRAY_TASK_ID": "1", "SLURM_ARRAY_TASK_MIN": "0", "SLURM_ARRAY_TASK_MAX": "2"} {
		t.Setenv(name, value)
	}
	numberElement()
	if got := os.ExpandEnv("$SLURM_ARRAY_TASK_MIN $SLURM_ARRAY_TASK_ID $SLURM_ARRAY_TASK_MAX"); got != "10 20 30" {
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
