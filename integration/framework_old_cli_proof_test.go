//go:build proof

package integration

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// The last DC/OS command line that its makers published on PyPI, and the Python that it needs.
const oldCLIVersion, oldCLIPython = "0.6.1", "3.6"

// oldCLIPrefix returns the prefix of a Python that has the DC/OS command line. It is installed
// once, with micromamba, unless DCOS_TEST_OLD_CLI names it.
func oldCLIPrefix(t *testing.T) string {
	t.Helper()
	if prefix := os.Getenv("DCOS_TEST_OLD_CLI"); prefix != "" {
		return prefix
	}
	dir, err := cache.Build(t.Context(), "dcoscli-"+oldCLIVersion, func(ctx context.Context, dir string) error {
		prefix := filepath.Join(dir, "env")
		for _, args := range [][]string{
			{"micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", "python=" + oldCLIPython, "pip"},
			{filepath.Join(prefix, "bin", "pip"), "install", "--quiet", "dcoscli==" + oldCLIVersion},
		} {
			if out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
				return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, out)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "env")
}

// oldCLI is the DC/OS command line, logged in to a cluster.
type oldCLI struct {
	t      *testing.T
	prefix string
	env    []string
}

func newOldCLI(t *testing.T, d *dev) *oldCLI {
	t.Helper()
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, "ssh"), []byte("#!/bin/sh\necho \"ssh got $*\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	const password = "correct horse battery"
	if _, errs, code := d.run(t, password+"\n", "user", "create", "old", "--grant", "/=full", "--password-file", "-"); code != 0 {
		t.Fatal(errs)
	}
	c := &oldCLI{t, oldCLIPrefix(t), []string{"HOME=" + home, "PATH=" + home + ":/usr/bin:/bin", "LANG=C.UTF-8", "PASSWORD=" + password, "SSH_AUTH_SOCK=none"}}
	c.want("", "cluster setup "+d.url+" --username=old --password-env=PASSWORD")
	return c
}

func (c *oldCLI) command(line string) []string {
	return append([]string{filepath.Join(c.prefix, "bin", "python"), filepath.Join(c.prefix, "bin", "dcos")}, strings.Fields(line)...)
}

func (c *oldCLI) run(input, line string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), patient(time.Minute))
	defer cancel()
	args := c.command(line)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env, cmd.Stdin = c.env, strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// want runs a command, which must succeed and print something that matches a pattern.
func (c *oldCLI) want(pattern, line string) {
	c.t.Helper()
	if out, err := c.run("", line); err != nil || !regexp.MustCompile("(?s)"+pattern).MatchString(out) {
		c.t.Errorf("dcos %s: %v, want %s in:\n%.2000s", line, err, pattern, out)
	}
}

// soon is want for what takes a while to become true.
func (c *oldCLI) soon(pattern, line string) {
	c.t.Helper()
	eventually(c.t, time.Minute, "dcos "+line, func() error {
		if out, err := c.run("", line); err != nil || !regexp.MustCompile("(?s)"+pattern).MatchString(out) {
			return fmt.Errorf("%v, want %s in:\n%.2000s", fmt.Sprint(err), pattern, out)
		}
		return nil
	})
}

func TestFrameworkOldCommandLineWorksUnchanged(t *testing.T) {
	d, _ := startDevForOldClients(t, "--log-level=info")
	const app = `{"id":"web","cmd":"echo from the app; sleep 600","cpus":0.05,"mem":32,"labels":{"DCOS_PACKAGE_FRAMEWORK_NAME":"site"}}`
	if _, errs, code := d.run(t, app, "marathon", "app", "add"); code != 0 {
		t.Fatal(errs)
	}
	d.runningTasks(t, "/web", 1)
	s := d.mesos(t).subscribe(t, mesosObject{"name": "batch", "failover_timeout": 600})
	o := s.offer()
	s.launch(o, o.task("step-1", "echo from the framework; sleep 600"))
	s.reaches("step-1", "TASK_RUNNING")
	c, node := newOldCLI(t, d), o.Agent.Value

	c.want(`master \(leader\).*`+node+` +agent`, "node")
	c.want(`"type": "agent"`, "node --json")
	c.want(`127\.0\.0\.1`, "node dns leader.mesos")
	c.want(`dcos\.service`, "node list-components --leader")
	c.want(`dcos\.service`, "node list-components --mesos-id="+node)
	c.want("msg=", "node log --leader")
	c.want("msg=", "node log --leader --component=dcos-marathon")
	c.want("msg=", "node log --mesos-id="+node)
	c.soon(`memory\.total`, "node metrics details "+node)
	c.want(`CPU.*[1-9][\d.]*GiB`, "node metrics summary "+node)
	c.want(`ssh got .*127\.0\.0\.1`, "node ssh --leader")
	c.want(`ssh got .*127\.0\.0\.1`, "node ssh --master-proxy --mesos-id="+node)
	if out, err := c.run("", "node diagnostics --list"); err == nil || !strings.Contains(out, "does not support diagnostics") {
		t.Errorf("dcos node diagnostics: %v: %s", err, out)
	}

	c.want(`step-1 .* R .*web .* R `, "task")
	for task, says := range map[string]string{"web": "from the app", "step-1": "from the framework"} {
		c.want(`"state": "TASK_RUNNING"`, "task --json "+task)
		c.soon(says, "task log "+task)
		c.want("stdout", "task ls "+task)
		c.want("-rw.*stdout", "task ls --long "+task)
		c.want("^inside", "task exec "+task+" echo inside")
		if out, err := c.run("typed\n", "task exec -i "+task+" cat"); err != nil || out != "typed\n" {
			t.Errorf("dcos task exec -i %s: %v: %s", task, err, out)
		}
		c.soon(`mem\.total`, "task metrics details "+task)
		c.want("CPU +MEM +DISK", "task metrics summary "+task)
	}
	follow := c.command("task log --follow step-1")
	start(t, "", append(c.env, "PYTHONUNBUFFERED=1"), follow[0], follow[1:]...).says(t, time.Minute, "from the framework")

	c.want(`batch .*True +1 .*marathon`, "service")
	c.want("from the app", "service log site")
	c.want("", "service shutdown "+s.id)
	c.soon(s.id, "service --completed")
	c.soon("from the framework", "task log --completed step-1")
	c.want("stdout", "task ls --completed step-1")

	c.want("", "job add "+jsonFile(t, mesosObject{"id": "nightly", "run": mesosObject{"cmd": "true", "cpus": 0.05, "mem": 32, "disk": 0}}))
	c.want("nightly", "job list")
	c.want(`"cmd": "true"`, "job show nightly")
	c.want("Run ID", "job run nightly")
	c.soon("Successful runs: 1", "job history nightly")
	c.want("", "job remove nightly")

	c.want("", "marathon app remove web")
	c.want("", "node decommission "+node)
}
