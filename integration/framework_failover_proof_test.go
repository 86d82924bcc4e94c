//go:build proof

package integration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestFrameworkAvmesosSeesTheEndOf100TasksThroughFailures(t *testing.T) {
	out := hundredTasksThroughFailures(t, filepath.Join(frameworkPython(t), "python"), "testdata/frameworks/avmesos_tasks.py")
	if !strings.Contains(out, " TASK_LOST\n") {
		t.Error("no task was lost with its agent")
	}
}

func TestFrameworkMesosGoSeesTheEndOf100TasksThroughFailures(t *testing.T) {
	program := filepath.Join(t.TempDir(), "mesosgo")
	build := exec.CommandContext(t.Context(), "sh", "-c", `../.ci/need frameworks && go build -C testdata/frameworks/mesosgo -o "$0" .`, program)
	build.Env = append(os.Environ(), "GO111MODULE=off", "GOFLAGS=", "GOPATH=/usr/share/gocode")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if out := hundredTasksThroughFailures(t, program); !strings.Contains(out, "UNREACHABLE task-") {
		t.Error("no task was unreachable with its agent")
	}
}

// hundredTasksThroughFailures runs a scheduler without a login against the plain ports of three
// masters, and crashes first the leader and then an agent. It returns what the scheduler has printed.
func hundredTasksThroughFailures(t *testing.T, command ...string) string {
	c := newCluster(t, 3, 3)
	for _, h := range c.masters {
		mustRun(t, h, "sh", "-c", fmt.Sprintf(`printf 'mesos: true\nmesos_trust: [%s/32=admin]\n' >>/etc/dcos/config.yaml && systemctl restart dcos`, c.net.OutsideIP()))
	}
	c.mustBeHealthy(t)
	leader, err := c.leader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var urls []string
	for _, h := range c.masters { // the leader last, so that the first stream goes through a standby
		urls = append(urls, "http://"+h.IP()+":5050")
		if h != leader {
			urls[0], urls[len(urls)-1] = urls[len(urls)-1], urls[0]
		}
	}
	p := start(t, "", []string{"PATH=" + os.Getenv("PATH")}, command[0], slices.Concat(command[1:], []string{"100"}, urls)...)
	p.says(t, 3*time.Minute, `(?s)(END .*?){20}`)
	if err := leader.Crash(); err != nil {
		t.Fatal(err)
	}
	p.says(t, 3*time.Minute, `(?s)SUBSCRIBED .*SUBSCRIBED (.*?END ){25}`)
	if err := c.agents[0].Crash(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-p.done:
	case <-time.After(patient(5 * time.Minute)):
		t.Fatal("the scheduler still waits for tasks")
	}
	out, ends, states := p.out.String(), map[string]bool{}, map[string]int{}
	for _, m := range regexp.MustCompile(`(?m)^END (\S+) (\S+)$`).FindAllStringSubmatch(out, -1) {
		ends[m[1]] = true
		states[m[2]]++
	}
	t.Logf("the tasks have ended as %v", states)
	// Only launches under way to the leader, 15 at most, and 10 tasks of the agent may be lost.
	if p.err != nil || len(ends) != 100 || states["TASK_FINISHED"] < 75 || states["TASK_FAILED"]+states["TASK_ERROR"] > 0 {
		t.Errorf("the scheduler has seen the end of %d tasks, and exited with %v", len(ends), p.err)
	}
	if ids := slices.Compact(regexp.MustCompile(`(?m)^SUBSCRIBED \S+$`).FindAllString(out, -1)); len(ids) != 1 {
		t.Errorf("the framework has not kept its id: %q", ids)
	}
	if tasks, err := c.tasks(t.Context(), ""); err != nil || slices.ContainsFunc(tasks, func(k client.Task) bool { return !ended(k) }) {
		t.Errorf("left behind: %+v, %v", tasks, err)
	}
	return out
}
