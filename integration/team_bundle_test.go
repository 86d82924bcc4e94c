package integration

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// unpackBundle returns the files of a bundle, none of which may hold one of the secrets.
func unpackBundle(t *testing.T, name string, secrets []string) map[string]string {
	t.Helper()
	archive, err := zip.OpenReader(name)
	must(t, err)
	defer archive.Close()
	files := map[string]string{}
	for _, f := range archive.File {
		data, err := fs.ReadFile(archive, f.Name)
		must(t, err)
		files[f.Name] = string(data)
		for _, secret := range secrets {
			for _, form := range formsOf(secret) {
				if at := bytes.Index(data, form); at >= 0 {
					t.Errorf("%s holds a secret: %.300s", f.Name, data[max(0, at-100):])
				}
			}
		}
	}
	t.Log(files["README.txt"])
	return files
}

func TestTeamBundleHoldsNoSecretAndNeedsNoCluster(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	master, agent := c.masters[0], c.agents[0]
	const planted = "opensesame" // too plain to be masked for its looks
	mustRun(t, agent, "sh", "-c", `printf '# %s\ntoken: %s\nforward_logs: journald\n' $0 $0 >>/etc/dcos/config.yaml; sed -i /^token_file/d /etc/dcos/config.yaml; systemctl restart dcos`, planted)
	c.mustDcos(t, "secret", "set", "/word", "--file", c.file(t, planted))
	c.create(t, map[string]any{
		"id": "/talks", "cpus": 0.1, "mem": 32, "cmd": "echo $A; echo $B >&2; sleep 1000; : " + planted, "labels": map[string]string{"name": planted},
		"env": map[string]any{"A": planted, "B": map[string]string{"secret": "s"}}, "secrets": map[string]any{"s": map[string]string{"source": "/word"}},
		"healthChecks": []any{map[string]any{
			"protocol": "COMMAND", "command": map[string]string{"value": "echo $A; exit 1"}, "intervalSeconds": 2, "gracePeriodSeconds": 0, "delaySeconds": 0,
		}},
	})
	c.says(t, "task list /talks --all --json", planted, "killed")
	eventually(t, time.Minute, "the secret is in the journal", func() error { return matchesAll(mustRun(t, agent, "journalctl"), planted) })
	secrets := []string{planted, c.token, c.joinArgs["agent"][len(c.joinArgs["agent"])-1]}
	for word := range strings.FieldsSeq(mustRun(t, master, "cat", "/var/lib/dcos/admin", "/var/lib/dcos/master/secrets.pem")) {
		if len(word) >= 24 {
			secrets = append(secrets, word)
		}
	}

	d := newDesk(t, master)
	_, env := c.commandLine(t)
	env = append(env, "HOME="+d.home, "DCOS_URL="+apiURL(master))
	bundle := func(flags string) map[string]string {
		t.Helper()
		t.Log(new(runbook).shell(t, d.home, env, "dcos doctor --bundle --output b.zip "+flags+"; if dcos doctor --bundle --output b.zip; then false; fi"))
		defer os.Remove(filepath.Join(d.home, "b.zip"))
		return unpackBundle(t, filepath.Join(d.home, "b.zip"), secrets)
	}
	ofAgent := "machines/" + agent.IP() + "/"
	mustContain(t, "the log without SSH", bundle("")[ofAgent+"dcos.log"], "task started")
	files := bundle("--accept-new")
	for name, words := range map[string]string{
		"README.txt": "nothing", "doctor.json": "cgroup", "cluster/status.json": "m1", "cluster/tasks.json": "/talks", "cluster/timeline.json": "/talks",
		ofAgent + "dcos.log": "task started", ofAgent + "config.json": "journald", ofAgent + "system.txt": "ActiveState=active",
	} {
		mustContain(t, name, files[name], words)
	}

	mustRun(t, master, "systemctl", "stop", "dcos")
	files = bundle("")
	mustContain(t, "without a cluster", files["README.txt"]+files["machines/"+master.IP()+"/dcos.log"], "the cluster:", "this master is the leader", "Stopped")
}
