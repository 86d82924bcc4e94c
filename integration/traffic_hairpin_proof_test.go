//go:build proof

package integration

import (
	"strings"
	"testing"
	"time"
)

// Apps call their own site and its neighbours by their public names, as for a login.
func TestTrafficTasksReachTheEdgeOfTheirOwnNode(t *testing.T) {
	c := newCluster(t, 1, 1)
	edge := c.agents[0]
	c.mustDcos(t, "edge", "set", "external", "--nodes", edge.Name())
	site := overlayApp("/site", "dcos", edge)
	site["routes"] = []map[string]any{{"host": "site.test", "redirect": false}}
	c.create(t, site)
	task := c.running(t, 2*time.Minute, "/site", 1)[0]
	eventually(t, time.Minute, "the task gets its own page from the edge", func() error {
		out := c.mustDcos(t, "task", "exec", task.ID, "--", "sh", "-c", "timeout 2 wget -q -O - --header 'Host: site.test' http://"+edge.IP()+"/ || true")
		return matchesAll(strings.TrimSpace(out), task.ID)
	})
}
