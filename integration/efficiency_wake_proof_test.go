//go:build proof

package integration

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestEfficiencyAStreamKeepsAnAppAwakeAndANewLeaderWakesIt(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 3)
	s.scaledShop(t, map[string]any{"min": 0, "max": 3, "requests": 100, "calmSeconds": 1})
	s.routed(t, "shop.test")
	socket, res, err := websocket.Dial(t.Context(), "ws://shop.test/socket", &websocket.DialOptions{HTTPClient: s.web})
	if err != nil {
		t.Fatalf("open a WebSocket: %v, %+v", err, res)
	}
	defer func() { _ = socket.CloseNow() }()
	throughout(t, 15*time.Second, "the app stays awake", func() error {
		row, err := answer(t.Context(), s.cluster, func(ctx context.Context, api *client.Client) (client.Service, error) {
			return api.Service(ctx, "/shop")
		})
		if err == nil && row.Instances != 1 {
			err = fmt.Errorf("it has %d instances", row.Instances)
		}
		return err
	})
	_ = socket.CloseNow()
	s.has(t, "/shop", 0, 0)

	s.holdDown(t, s.mustLeader(t))
	if _, err := s.post(t.Context(), "without a leader"); err != nil {
		t.Error(err)
	}
}

// promptApp is testdata/webapp without its delay.
func promptApp(id string, rule map[string]any) map[string]any {
	return map[string]any{
		"id": "/" + id, "cmd": "exec /usr/local/bin/webapp", "env": map[string]string{"PROMPT": "1"}, "cpus": 0.05, "mem": 32,
		"resourceLimits": map[string]any{"cpus": "unlimited"}, "autoscale": rule, "routes": []map[string]any{{"host": id + ".test", "redirect": false}},
	}
}

func TestEfficiencyAnAppScalesByTheNumberThatItReports(t *testing.T) {
	parallel(t)
	s := newStorefront(t, 1)
	rule := func(name string) map[string]any {
		return map[string]any{"min": 1, "max": 9, "metric": map[string]any{"name": name, "target": 10, "shared": true}}
	}
	s.create(t, promptApp("queue", rule("absent")))
	first := s.running(t, time.Minute, "/queue", 1)[0].ID
	s.saysWhy(t, "queue", "the answer has no sample absent")
	s.create(t, promptApp("queue", rule(`jobs{queue="a"}`)))
	s.has(t, "/queue", 3, 3)
	if k, err := s.task(t.Context(), first); err != nil || ended(k) {
		t.Errorf("another metric has ended the first task: %+v, %v", k, err)
	}
}

func (c *cluster) saysWhy(t *testing.T, name, words string) {
	t.Helper()
	eventually(t, 2*time.Minute, "dcos why says "+words, func() error {
		out, err := c.dcos(t, "why", name)
		if err == nil && !strings.Contains(out, words) {
			err = fmt.Errorf("it says %s", out)
		}
		return err
	})
}

func TestEfficiencyServicesGrowWithFullVolumesAndBusyCPUs(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	dir := t.TempDir()
	for name, text := range map[string]string{
		"package.json": `{"packagingVersion": "4.0", "name": "store", "version": "1", "maintainer": "m", "description": "d"}`,
		"config.json": `{"type": "object", "properties": {"stores": {"type": "integer", "default": 1}, "workers": {"type": "integer", "default": 1},
			"max": {"type": "integer", "default": 2}}}`,
		"service.yaml": `
level: 4
pods:
  store:
    count: "{{ .options.stores }}"
    grow: {option: stores, max: "{{ .options.max }}", disk: 70, after: 2s}
    image: busybox:1
    cpus: 0.1
    mem: 32
    volumes: {data: {path: /data, size: 10}}
    command: dd if=/dev/urandom of=/data/all bs=1M count=8 && exec sleep 3600
  worker:
    count: "{{ .options.workers }}"
    grow: {option: workers, max: 2, cpu: 30, after: 2s}
    image: busybox:1
    cpus: 0.05
    mem: 32
    command: timeout 200 sh -c 'while :; do :; done'`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c.mustDcos(t, "package", "install", dir, "--yes")
	store := &service{c, "store"}
	store.ready(t, 3*time.Minute, 4)
	c.saysWhy(t, "store", "80% of their volumes for 2s, which is above 70%, but it has its max of 2")
	c.mustDcos(t, "package", "update", "store", "--yes", "--options", c.file(t, `{"max": 5}`))
	c.saysWhy(t, "store", "cannot be added")
}

// It logs the figures of docs/performance.md.
func TestEfficiencyFiguresOfWakingAndScalingUp(t *testing.T) {
	s := newStorefront(t, 3)
	s.create(t, promptApp("files", map[string]any{"min": 0, "max": 1, "requests": 100, "calmSeconds": 1}))
	s.routed(t, "files.test")
	var wakes, rises []time.Duration
	for range 9 {
		s.has(t, "/files", 0, 0)
		began := time.Now()
		if status, err := s.get(t, "http://files.test/metrics"); status != http.StatusOK {
			t.Fatalf("status %d, %v", status, err)
		}
		wakes = append(wakes, time.Since(began).Round(time.Millisecond))
	}
	t.Logf("first request to a sleeping command app: %v", slices.Sorted(slices.Values(wakes)))

	// With the tolerance, nine instances are enough for five times the load of two.
	s.scaledShop(t, map[string]any{"min": 2, "max": 20, "requests": 10, "calmSeconds": 5})
	s.routed(t, "shop.test")
	s.settled(t, "/shop", 2)
	load := s.tide(t, 19)
	for range 3 {
		load.perSecond.Store(19)
		s.has(t, "/shop", 2, 3)
		if failures := load.goesOn(t, 200); len(failures) > 0 {
			t.Fatal(failures)
		}
		rises = append(rises, load.rise(t.Context(), 5*19, 9).Round(100*time.Millisecond))
	}
	load.ebb(t)
	t.Logf("load times five until enough instances have answered: %v", slices.Sorted(slices.Values(rises)))
	if slices.Contains(rises, 0) {
		t.Error("the app has not followed the load")
	}
}

// rise raises the load, and returns the time until a number of instances have answered, or 0.
func (l *tide) rise(ctx context.Context, perSecond int64, instances int) time.Duration {
	l.mu.Lock()
	clear(l.tasks)
	l.mu.Unlock()
	began := time.Now()
	for l.perSecond.Store(perSecond); time.Since(began) < patient(2*time.Minute) && pause(ctx, 10*time.Millisecond) == nil; {
		l.mu.Lock()
		n := len(l.tasks)
		l.mu.Unlock()
		if n >= instances {
			return time.Since(began)
		}
	}
	return 0
}
