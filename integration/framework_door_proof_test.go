//go:build proof

package integration

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// jsonFile writes a document to a file, and returns the file's name.
func jsonFile(t *testing.T, doc any) string {
	t.Helper()
	b, err := json.Marshal(doc)
	file := filepath.Join(t.TempDir(), "doc.json")
	if err == nil {
		err = os.WriteFile(file, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestFrameworkListedAppsFindTheMasterFromEveryKindOfNetwork(t *testing.T) {
	c := newCluster(t, 1, 1)
	master, agent := c.masters[0], c.agents[0]
	if _, _, err := agent.Run(t.Context(), "curl", "-sS", "http://"+master.IP()+":5050/health"); err == nil {
		t.Error("Mesos' port is open by default")
	}
	const trust = "mesos_trust=[/listed/host=admin, /listed/bridge=admin, /listed/overlay=admin, /batch=admin]"
	if _, err := install(t.Context(), master, "--role", "master", "--set", "mesos=true", "--set", trust); err != nil {
		t.Fatal(err)
	}
	if _, err := install(t.Context(), agent, "--role", "agent", "--set", "mesos=true"); err != nil {
		t.Fatal(err)
	}
	c.mustBeHealthy(t)
	if out, _, err := master.Run(t.Context(), "curl", "-sS", "http://"+agent.IP()+":5051/state"); err != nil || !strings.Contains(out, "from "+master.IP()+" needs a login") {
		t.Errorf("the agent's port: %v: %s", err, out)
	}

	const ask = `for i in $(seq 100); do curl -s -o /dev/null -w 'status %{http_code}\n' leader.mesos:5050/slaves; sleep 1; done`
	for name, network := range map[string]mesosObject{"host": {"mode": "host"}, "bridge": {"mode": "container/bridge"}, "overlay": {"mode": "container", "name": "dcos"}} {
		for group, status := range map[string]string{"/listed/": "status 200", "/other/": "status 401"} {
			c.mustDcos(t, "marathon", "app", "add", jsonFile(t, mesosObject{"id": group + name, "cmd": ask, "cpus": 0.01, "mem": 32, "networks": []mesosObject{network}}))
			eventually(t, time.Minute, "the answer to "+group+name, func() error {
				if out, _ := c.dcos(t, "task", "log", group+name); !strings.Contains(out, status) {
					return fmt.Errorf("got %q, want %s", out, status)
				}
				return nil
			})
		}
	}

	// The scheduler of this package only subscribes. Without the teardown it would stay for an hour.
	template, err := json.Marshal(mesosObject{
		"id": "batch", "cpus": 0.01, "mem": 32, "labels": mesosObject{"DCOS_PACKAGE_FRAMEWORK_NAME": "batch"},
		"cmd": `exec curl -sN leader.mesos:5050/api/v1/scheduler -H 'Content-Type: application/json' ` +
			`-d '{"type":"SUBSCRIBE","subscribe":{"framework_info":{"name":"batch","user":"root","failover_timeout":3600 } } }'`,
	})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"package.json":           `{"packagingVersion":"4.0","name":"batch","version":"1","maintainer":"m","description":"d","framework":true}`,
		"marathon.json.mustache": string(template),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out := c.mustDcos(t, "package", "install", "--yes", dir)
	if strings.Contains(out, "leader.mesos") {
		t.Errorf("a listed app gets a warning: %s", out)
	}
	const tearsDown = `tear down framework "batch"`
	eventually(t, time.Minute, "the framework has subscribed", func() error {
		if out := c.mustDcos(t, "package", "uninstall", "batch", "--dry-run"); !strings.Contains(out, tearsDown) {
			return fmt.Errorf("the dry run says %s", out)
		}
		return nil
	})
	if out, err := c.dcos(t, "package", "uninstall", "batch"); err == nil || !strings.Contains(out+err.Error(), tearsDown) {
		t.Errorf("without --yes: %v: %s", err, out)
	}
	c.mustDcos(t, "package", "uninstall", "batch", "--yes")
	out, _, err = master.Run(t.Context(), "sh", "-c", `curl -sS -u "admin:$(sed -n 2p /var/lib/dcos/admin)" localhost:5050/frameworks`)
	if _, completed, _ := strings.Cut(out, `"completed_frameworks"`); err != nil || !strings.Contains(completed, `"name":"batch"`) {
		t.Errorf("the framework is not torn down: %v: %s", err, out)
	}
}

// The last core plugin of the DC/OS command line cannot be installed from a package. These are its
// requests for the commands that version 0.6.1 lacks or makes in another way.
func TestFrameworkRequestsOfTheLastCorePluginAreAnswered(t *testing.T) {
	d, at := startDevForOldClients(t, "--log-level=info")
	s := d.mesos(t).subscribe(t, mesosObject{"name": "batch", "failover_timeout": 600})
	o := s.offer()
	s.launch(o, o.task("step-1", "echo hello; sleep 600"))
	s.reaches("step-1", "TASK_RUNNING")
	node, login := o.Agent.Value, "Authorization: token="+s.token
	get := func(path, want string) string {
		t.Helper()
		return wantAnswer(t, "GET", d.url+path, "", 200, want, login)
	}
	call := func(body string) { t.Helper(); wantAnswer(t, "POST", d.url+"/mesos/api/v1", body, 200, "", login) }
	binary := func(body, want string) {
		t.Helper()
		wantAnswer(t, "POST", d.url+"/mesos/api/v1", body, 200, want, login, "Content-Type: application/x-protobuf", "Accept: application/x-protobuf")
	}
	const getAgents, getFrameworks, removeQuota = "\x08\x0a", "\x08\x0b", "\x08\x1e\x7a\x06\x0a\x04team"

	// node list, task list
	get("/mesos_dns/v1/hosts/master.mesos", `"ip":"127.0.0.1"`)
	get("/mesos/master/state", `"hostname":"127.0.0.1"`)
	get("/mesos/master/state-summary", node)
	binary(getAgents, node)
	binary(getFrameworks, s.id)

	// service log marathon
	get("/service/marathon/v2/leader", `"127.0.0.1:`)
	get("/net/v1/nodes", `"private_ip":"127.0.0.1","public_ips":["`+strings.TrimPrefix(d.url, "http://")+`"]`)
	get("/system/v1/leader/mesos/logs/v2/component/dcos-marathon.service?skip=-10", "msg=")

	// task ls, download, attach, metrics
	var tasks struct {
		Tasks []struct {
			Statuses []struct {
				Container struct {
					ID mesosID `json:"container_id"`
				} `json:"container_status"`
			}
		}
	}
	var sandboxes map[string]string
	if json.Unmarshal([]byte(get("/mesos/tasks?task_id=step-1", "container_id")), &tasks) != nil || json.Unmarshal([]byte(get("/agent/"+node+"/files/debug", "")), &sandboxes) != nil {
		t.FailNow()
	}
	container := tasks.Tasks[0].Statuses[0].Container.ID.Value
	dir := sandboxes["/slaves/"+node+"/frameworks/"+s.id+"/executors/step-1/runs/"+container]
	get("/agent/"+node+"/files/browse?path="+dir+"/.", "stdout")
	eventually(t, time.Minute, "the task's output", func() error {
		if out := get("/agent/"+node+"/files/download?path="+dir+"/stdout", ""); out != "hello\n" {
			return fmt.Errorf("got %q", out)
		}
		return nil
	})
	get("/system/v1/agent/"+node+"/metrics/v0/containers/"+container, "mem.limit_bytes")
	wantAnswer(t, "POST", at.agent+"/api/v1", `{"type":"READ_FILE","read_file":{"offset":1,"path":"/frameworks/`+s.id+`/executors/step-1/runs/latest/stdout"}}`,
		200, `"size":6,"data":"`+base64.StdEncoding.EncodeToString([]byte("ello\n")))
	eventually(t, time.Minute, "the container is measured", func() error {
		if out := wantAnswer(t, "GET", at.agent+"/monitor/statistics", "", 200, ""); !strings.Contains(out, "mem_rss_bytes") {
			return fmt.Errorf("got %s", out)
		}
		return nil
	})

	// quota create, update, list, get, delete
	wantAnswer(t, "POST", d.url+"/service/marathon/v2/groups", `{"id":"/team","enforceRole":true}`, 201, "", login)
	get("/service/marathon/v2/groups", `"id":"/team"`)
	for _, cpus := range []string{"2", "1.5"} {
		call(`{"type":"UPDATE_QUOTA","update_quota":{"force":false,"quota_configs":[{"role":"team","guarantees":null,"limits":{"cpus":{"value":` + cpus + `}}}]}}`)
		get("/mesos/roles", `"cpus":`+cpus)
	}
	binary(removeQuota, "")
	if out := get("/mesos/roles", ""); strings.Contains(out, `"cpus":1.5`) {
		t.Errorf("the quota stays: %s", out)
	}

	// node deactivate, reactivate, drain, decommission; service shutdown
	agent := `{"agent_id":{"value":"` + node + `"}`
	call(`{"type":"DEACTIVATE_AGENT","deactivate_agent":` + agent + `}}`)
	get("/mesos/slaves", `"deactivated":true`)
	call(`{"type":"REACTIVATE_AGENT","reactivate_agent":` + agent + `}}`)
	get("/mesos/slaves", `"deactivated":false`)
	call(`{"type":"DRAIN_AGENT","drain_agent":` + agent + `,"max_grace_period":{"seconds":1,"nanos":0},"mark_gone":false}}`)
	s.reaches("step-1", "TASK_KILLED")
	eventually(t, time.Minute, "the drain is over", func() error {
		if out := get("/mesos/slaves", ""); !strings.Contains(out, `"DRAINED"`) {
			return fmt.Errorf("got %s", out)
		}
		return nil
	})
	call(`{"type":"TEARDOWN","teardown":{"framework_id":{"value":"` + s.id + `"}}}`)
	call(`{"type":"MARK_AGENT_GONE","mark_agent_gone":` + agent + `}}`)
	wantAnswer(t, "PUT", d.url+"/system/health/v1/diagnostics/1", `{"masters":true,"agents":true}`, 501, "not supported", login)
}
