package integration

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/integration/images"
	"github.com/dcos-go/dcos/pkg/client"
)

// file writes a file for a command and returns its path.
func (c *cluster) file(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "options.json")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// offer pushes images to the cluster's registry.
func (c *cluster) offer(t *testing.T, refs ...string) {
	t.Helper()
	for _, ref := range refs {
		image, err := images.Get(t.Context(), ref)
		if err == nil {
			err = c.registry.Push(t.Context(), ref, image)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// service is an installed service of a cluster.
type service struct {
	c    *cluster
	name string
}

// servicePods returns the instances of a service by their names.
func (s *service) pods(ctx context.Context) (map[string]client.ServicePod, error) {
	out := map[string]client.ServicePod{}
	err := s.c.ask(ctx, func(ctx context.Context, api *client.Client) error {
		all, err := api.ServicePods(ctx, s.name)
		clear(out)
		for _, typ := range all.Pods {
			for _, p := range typ.Instances {
				out[p.Name] = p
			}
		}
		return err
	})
	return out, err
}

// ready waits until a service has the given number of instances, all of them are
// ready, and none of its plans is under way.
func (s *service) ready(t *testing.T, limit time.Duration, instances int) map[string]client.ServicePod {
	t.Helper()
	var pods map[string]client.ServicePod
	began := time.Now()
	eventually(t, limit, fmt.Sprintf("%s has %d instances that are ready", s.name, instances), func() (err error) {
		// Software that takes long to start needs the processors more than the questions do.
		if err := pause(t.Context(), min(time.Since(began)/20, 2*time.Second)); err != nil {
			return err
		}
		if pods, err = s.pods(t.Context()); err != nil {
			return err
		}
		var down []string
		for _, p := range pods {
			if !p.Ready {
				down = append(down, p.Name+": "+p.Message)
			}
		}
		if len(pods) != instances || len(down) > 0 {
			return fmt.Errorf("%d instances, want %d; down: %s", len(pods), instances, strings.Join(down, "; "))
		}
		if err := s.rests(t.Context()); err != nil {
			return err
		}
		// The plan may have ended after the instances were read.
		after, err := s.pods(t.Context())
		if err == nil && !reflect.DeepEqual(pods, after) {
			err = errors.New("the instances still change")
		}
		return err
	})
	return pods
}

// rests returns an error while a plan is under way.
func (s *service) rests(ctx context.Context) error {
	return s.c.ask(ctx, func(ctx context.Context, api *client.Client) error {
		plans, err := api.ServicePlans(ctx, s.name)
		if err != nil {
			return err
		}
		for _, name := range plans {
			p, err := api.ServicePlan(ctx, s.name, name)
			if err != nil {
				return err
			}
			if p.StartedAt != "" && p.EndedAt == "" {
				return fmt.Errorf("plan %s is %s: %s", name, p.Status, p.Message)
			}
		}
		return nil
	})
}

// host returns the host of an instance.
func (s *service) host(t *testing.T, p client.ServicePod) *hosts.Host {
	t.Helper()
	h := s.c.nodes[p.Node]
	if h == nil {
		t.Fatalf("%s runs on the unknown node %q", p.Name, p.Node)
	}
	return h
}

// install installs a service with options and waits until all instances are ready.
func (s *service) install(t *testing.T, options string, limit time.Duration, instances int) map[string]client.ServicePod {
	t.Helper()
	began := time.Now()
	s.c.mustDcos(t, "package", "install", s.name, "--yes", "--no-wait", "--options", s.c.file(t, options))
	pods := s.ready(t, limit, instances)
	t.Logf("%s with %d instances was ready after %v", s.name, instances, time.Since(began).Round(100*time.Millisecond))
	return pods
}

// endpoint returns the addresses of a service's endpoint.
func (s *service) endpoint(t *testing.T, name string) []string {
	t.Helper()
	at, err := answer(t.Context(), s.c, func(ctx context.Context, api *client.Client) (client.ServiceEndpoint, error) {
		return api.ServiceEndpoint(ctx, s.name, name)
	})
	if err != nil {
		t.Fatal(err)
	}
	return at.Address
}

// moved waits until an instance is ready on another host than before.
func (s *service) moved(t *testing.T, limit time.Duration, before client.ServicePod) {
	t.Helper()
	eventually(t, limit, before.Name+" is on another host", func() error {
		pods, err := s.pods(t.Context())
		if p := pods[before.Name]; err != nil || p.Node == before.Node || !p.Ready {
			return fmt.Errorf("%s on %s: %s, %w", before.Name, p.Hostname, p.Message, err)
		}
		return nil
	})
}

// update gives a service other options.
func (s *service) update(t *testing.T, options string) {
	t.Helper()
	out, err := s.c.dcos(t, "package", "update", s.name, "--yes", "--no-wait", "--options", s.c.file(t, options))
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("update %s:\n%s", options, out)
}

// gone waits until nothing of a service is left: tasks, pods, volumes and names.
func (s *service) gone(t *testing.T, limit time.Duration) {
	t.Helper()
	eventually(t, limit, "nothing of "+s.name+" is left", func() error {
		var left []error
		for what, args := range map[string][]string{
			"tasks":   {"task", "list", s.name},
			"pods":    {"marathon", "pod", "list"},
			"volumes": {"volume", "list"},
			"service": {"service", "list"},
		} {
			out, err := s.c.dcos(t, args...)
			if err == nil && strings.Contains(out, s.name) {
				left = append(left, fmt.Errorf("%s: %s", what, out))
			}
		}
		return errors.Join(left...)
	})
}
