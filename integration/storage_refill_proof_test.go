//go:build proof

package integration

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// notesApp runs a script as an ordinary user, in the first of two volumes.
func notesApp(script, fields string) string {
	return fmt.Sprintf(`{"id": "/notes", "cpus": 0.1, "mem": 32, "user": "999", "taskKillGracePeriodSeconds": 1, "cmd": %q, %s,
		"container": {"docker": {"image": "busybox:1"}, "volumes": [{"containerPath": "a", "mode": "RW", "persistent": {"size": 8}},
		{"containerPath": "b", "mode": "RW", "persistent": {"size": 8}}]}}`, "cd $MESOS_SANDBOX/a; "+script, fields)
}

func TestStorageALostInstanceGoesOnFromItsLastBackup(t *testing.T) {
	parallel(t)
	c := newClusterOn(t, 1, 2, forgetful)
	target := c.postgresTarget(t)
	c.mustDcos(t, "marathon", "app", "add", c.file(t, notesApp(`echo found: $(cat f ../b/f).; exec sleep 3600`,
		`"residency": {"taskLostBehavior": "RESTORE_AFTER_TIMEOUT", "relaunchEscalationTimeoutSeconds": 1}`)))
	c.deployed(t, "/notes")
	write := func(word string) {
		t.Helper()
		c.mustDcos(t, "task", "exec", "/notes", "sh", "-c", "cd $MESOS_SANDBOX; echo "+word+" | tee -a a/f b/f && sync a/f")
	}
	write("saved")
	c.mustDcos(t, "backup", "key", "new")
	c.mustDcos(t, "backup", "set", "/notes", "--to", target, "--schedule", "never")
	c.says(t, "backup list", "one instant") // which only encrypted ones have
	c.mustDcos(t, "backup", "try", "/notes")
	write("late")
	old := c.agents[0]
	if c.appTask(t, "/notes").Host != old.Name() {
		old = c.agents[1]
	}
	if err := old.PowerOff(); err != nil {
		t.Fatal(err)
	}
	c.awaitOutput(t, `went on from backup \w+, without the changes of the last \d`, "why", "/notes")
	c.awaitOutput(t, `found: saved saved\.`, "task", "log", "/notes")
	write("again")
	c.mustDcos(t, "backup", "now", "/notes")

	if err := old.Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.mustBeHealthy(t)
	c.mustDcos(t, "marathon", "app", "restart", "/notes")
	c.awaitOutput(t, `found: saved again saved again\.`, "task", "log", "/notes")
	if _, errs, err := old.Run(t.Context(), "grep", "-rx", "late", "/var/lib/dcos/agent/volumes"); err != nil || len(c.volumes(t)) != 4 {
		t.Errorf("the old data is gone: %v: %s", err, errs)
	}
}

func TestStorageTrialsStartACopyThatReachesNothing(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	target, queue := c.postgresTarget(t), c.listen(t)
	var calls atomic.Int32
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) })}
	go func() { _ = server.Serve(queue) }()
	defer server.Close()
	// Only the original, which reaches the queue, writes the file that the check asks for.
	c.mustDcos(t, "marathon", "app", "add", c.file(t, notesApp("wget -qO- http://"+queue.Addr().String()+" && echo good >f; grep good f && exec httpd -f -p $PORT0",
		`"requirePorts": true, "portDefinitions": [{"port": 31080}], "healthChecks": [{"protocol": "HTTP", "path": "/f", "intervalSeconds": 2, "timeoutSeconds": 1}]`)))
	c.deployed(t, "/notes")
	try := func(id, want string, passes bool) {
		t.Helper()
		if out, err := c.dcos(t, "backup", "try", id); (err == nil) != passes || !strings.Contains(fmt.Sprint(out, err), want) {
			t.Fatalf("got %s, %v; want %q", out, err, want)
		}
	}
	c.mustDcos(t, "backup", "set", "/notes", "--to", target, "--schedule", "never")
	if try("/notes", "started and healthy", true); calls.Load() != 1 {
		t.Errorf("the queue was called %d times", calls.Load())
	}
	c.mustDcos(t, "backup", "set", "/notes", "--before", "echo bad >$MESOS_SANDBOX/a/f")
	c.mustDcos(t, "backup", "now", "/notes")
	try("/notes", "did not get healthy", false)
	c.says(t, "status", "A trial restore of /notes has failed")

	mustRun(t, c.agents[0], "chmod", "777", target)
	c.mustDcos(t, "package", "install", ledgerPackage(t, 1, 1<<10), "--yes", "--options", c.file(t, `{"word": "sesame"}`))
	c.mustDcos(t, "backup", "set", "ledger", "--to", target, "--schedule", "never")
	try("ledger", "restored, but not started", true)
	damageBackups(t, target)
	try("ledger", "wrong checksum", false)
	c.awaitOutput(t, `\AID .*\n((notes#|ledger_node).*\n){3}\z`, "volume", "list")
}
