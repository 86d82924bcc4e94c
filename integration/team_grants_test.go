package integration

import (
	"strings"
	"testing"
	"time"
)

// pkg/node walks all routes. These are the daily commands, and what only real agents answer.
func TestTeamMembersUseTheirOwnTasksAndNoOthers(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	shop, bank := c.teamMember(t, "shop"), c.teamMember(t, "bank")
	shop.create(t, wallApp(t, "/shop/web", `"cmd": "echo takings | tee $MESOS_SANDBOX/till /index.html; exec httpd -f -p 80 -h /",
		"labels": {"DCOS_SERVICE_NAME": "shop/web", "DCOS_SERVICE_PORT_INDEX": "0", "DCOS_SERVICE_SCHEME": "http"},
		"container": {"docker": {"image": "busybox:1"}, "portMappings": [{"containerPort": 80, "hostPort": 0}]}`, c.agents...))
	bank.create(t, wallApp(t, "/bank/web", "", c.agents...))
	task, theirs := shop.running(t, time.Minute, "/shop/web", 1)[0], bank.running(t, time.Minute, "/bank/web", 1)[0]

	for command, want := range map[string]string{
		"task log /shop/web": "takings", "task ls /shop/web": "till", "task exec /shop/web -- cat /index.html": "takings",
		"task usage": "shop/web", "task list": "shop", "marathon app list": "/shop/web", "marathon group list": "/shop",
		"why /shop/web": "1 of 1", "export": "/shop/web", "role list": "shop", "timeline": "/shop/web", "service list": "", "status": "",
		"job list": "", "route list": "", "volume list": "", "package list": "", "package search redis": "", "secret list": "", "rightsize": "/shop/web",
	} {
		eventually(t, 30*time.Second, command, func() error {
			out, err := shop.dcos(t, strings.Fields(command)...)
			if err != nil {
				return err
			}
			return matchesAll(out, want)
		})
		if out, err := bank.dcos(t, strings.Fields(command)...); err == nil && (strings.Contains(out, "shop") || want != "" && strings.Contains(out, want)) {
			t.Errorf("dcos %s shows another team:\n%s", command, out)
		}
	}

	get := func(as *cluster, path string) string {
		return mustRun(t, c.masters[0], "curl", "-sk", "--path-as-is", "-H", "Authorization: token="+as.token, apiURL(c.masters[0])+path)
	}
	logs, files := "/system/v1/agent/"+task.Node+"/logs/v2/task/", "/agent/"+task.Node+"/files/download?path="
	for _, path := range []string{logs + task.ID, logs + task.ID + "/file/till", files + "/tasks/" + task.ID + "/till", "/dcos/v1/logs?group=/", "/service/shop/web/"} {
		if own, other := get(shop, path), get(bank, path); !strings.Contains(own, "takings") || strings.Contains(other, "takings") {
			t.Errorf("%s: its team gets %q, and another %q", path, own, other)
		}
	}
	for _, path := range []string{
		logs + theirs.ID + "/file/..%2F" + task.ID + "%2Ftill", logs + "frameworks/" + theirs.ID + "/executors/" + task.ID + "/runs/latest",
		files + "/tasks/" + theirs.ID + "/../" + task.ID + "/till", files + "/tasks/" + theirs.ID + "/executors/" + task.ID + "/runs/latest/till",
	} {
		if got := get(bank, path); strings.Contains(got, "takings") {
			t.Errorf("%s leads to another team's task", path)
		}
	}
	for _, path := range []string{"/agent/" + task.Node + "/files/debug", "/system/v1/agent/" + task.Node + "/usage", "/system/v1/agent/" + task.Node + "/logs/v2/component"} {
		if all, other := get(c, path), get(bank, path); !strings.Contains(all, "shop_web") || strings.Contains(other, "shop") {
			t.Errorf("%s: an operator gets %.200q, and another team %.200q", path, all, other)
		}
	}
}
