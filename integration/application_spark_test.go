package integration

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// The package is the real one. A script stands in for Java, and runs programs with a shell.
func TestApplicationSparkJobsWaitInAQueue(t *testing.T) {
	parallel(t)
	const image = "spark-stand-in:1"
	c := newCluster(t, 1, 1)
	c.offer(t, image)
	nodes, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) ([]client.Node, error) {
		return client.All(ctx, api.Nodes, client.Query{})
	})
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	// flags give a job a share of the machine's CPUs; its driver takes half a CPU more.
	flags := func(name string, share float64, program string) []string {
		file := filepath.Join(dir, "program.sh")
		if err := os.WriteFile(file, []byte(program), 0o600); err != nil {
			t.Fatal(err)
		}
		return []string{"spark", "run", "--no-wait", "--name", name, "--docker-image", image, "--cpus", fmt.Sprint(share * nodes[0].Total.CPUs), file}
	}
	submit := func(name, program string) string {
		return strings.TrimSpace(c.mustDcos(t, flags(name, 0.6, program)...))
	}
	is := func(job, state, why string) {
		t.Helper()
		eventually(t, 30*time.Second, job+" is "+state, func() error {
			var got struct{ State, Why string }
			if err := json.Unmarshal([]byte(c.mustDcos(t, "spark", "status", job, "--json")), &got); err != nil {
				return err
			}
			if got.State != state || !strings.Contains(got.Why, why) {
				return fmt.Errorf("it is %+v", got)
			}
			return nil
		})
	}

	first := submit("first", "sleep 600")
	second := submit("second", "echo never")
	third := submit("third", "echo 'the third one, without its laptop'")
	if err := os.Remove(filepath.Join(dir, "program.sh")); err != nil {
		t.Fatal(err)
	}
	is(first, "running", "")
	is(second, "waiting", "first in the queue and waits for room for")
	is(third, "waiting", "behind /spark-jobs/"+second)
	if why, _ := c.dcos(t, "why", "/spark-jobs/"+third); !strings.Contains(why, "in the queue behind") {
		t.Errorf("dcos why: %s", why)
	}
	if _, err := c.dcos(t, flags("huge", 2, "true")...); err == nil || !strings.Contains(err.Error(), "even if nothing else runs") {
		t.Errorf("a job larger than the machine: %v", err)
	}

	c.mustDcos(t, "spark", "kill", second)
	is(third, "waiting", "first in the queue")
	c.mustDcos(t, "spark", "kill", first)
	if out := c.mustDcos(t, "spark", "log", third, "--follow"); !strings.Contains(out, "the third one, without its laptop") {
		t.Errorf("the log of the third job: %q", out)
	}
	is(third, "finished", "")
}
