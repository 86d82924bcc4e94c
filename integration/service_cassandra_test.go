//go:build proof

package integration

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	gocql "github.com/apache/cassandra-gocql-driver/v2"

	"github.com/dcos-go/dcos/pkg/client"
)

// ring is a Cassandra service with a client.
type ring struct {
	service
	db  *gocql.Session
	tls *tls.Config // of a locked ring
}

// The waits of Cassandra are short and its time limits long: many nodes share few
// cores.
const ringOptions = `{
	"service": {"replace_after": "1m", "image": "cassandra:5.0.7", "repair": ""},
	"nodes": {"cpus": 1.5, "mem": 900, "heap": 256, "disk": 1024,
		"java_options": ["-Dcassandra.ring_delay_ms=5000", "-Dcassandra.skip_wait_for_gossip_to_settle=0"]},
	"cassandra": {"write_request_timeout": "20s", "read_request_timeout": "20s", "range_request_timeout": "60s"}
}`

// installRing installs three nodes and connects to them.
func installRing(t *testing.T, c *cluster) *ring {
	t.Helper()
	c.offer(t, "cassandra:5.0.7", "cassandra:5.0.8")
	r := &ring{service: service{c, "cassandra"}}
	began := time.Now()
	if out, err := c.dcos(t, "package", "install", "cassandra", "--yes", "--no-wait", "--options", c.file(t, ringOptions)); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	r.ready(t, 10*time.Minute, 3)
	t.Logf("Cassandra with three nodes was ready after %v", time.Since(began).Round(time.Second))
	var at client.ServiceEndpoint
	if err := c.ask(t.Context(), func(ctx context.Context, api *client.Client) (err error) {
		at, err = api.ServiceEndpoint(ctx, "cassandra", "cql")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	conf := gocql.NewCluster(at.Address...)
	conf.Consistency, conf.Timeout, conf.ConnectTimeout = gocql.Quorum, 30*time.Second, 10*time.Second
	conf.RetryPolicy = &gocql.ExponentialBackoffRetryPolicy{NumRetries: 8, Min: 200 * time.Millisecond, Max: 10 * time.Second}
	conf.ReconnectInterval = time.Second
	db, err := conf.CreateSession()
	if err != nil {
		t.Fatalf("connect to %v: %v", at.Address, err)
	}
	t.Cleanup(db.Close)
	r.db = db
	r.exec(t, "CREATE KEYSPACE k WITH replication = {'class': 'NetworkTopologyStrategy', 'datacenter1': 3}")
	r.exec(t, "CREATE TABLE k.rows (id int PRIMARY KEY, v text)")
	return r
}

func (r *ring) exec(t *testing.T, query string) {
	t.Helper()
	if err := r.db.Query(query).Exec(); err != nil {
		t.Fatalf("%s: %v", query, err)
	}
}

func (r *ring) put(ctx context.Context, id int) error {
	return r.db.Query("INSERT INTO k.rows (id, v) VALUES (?, ?)", id, fmt.Sprint("value ", id)).Idempotent(true).ExecContext(ctx)
}

// fill writes n rows.
func (r *ring) fill(t *testing.T, n int) {
	t.Helper()
	began := time.Now()
	var next atomic.Int64
	var wg sync.WaitGroup
	errs := make([]error, 32)
	for i := range errs {
		wg.Go(func() {
			for id := int(next.Add(1)); id <= n && errs[i] == nil; id = int(next.Add(1)) {
				errs[i] = r.put(t.Context(), id)
			}
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	t.Logf("wrote %d rows in %v", n, time.Since(began).Round(time.Millisecond))
}

// holds fails the test unless all rows up to n can be read at QUORUM.
func (r *ring) holds(t *testing.T, n int) {
	t.Helper()
	rows := r.db.Query("SELECT id, v FROM k.rows").PageSize(1000).Iter()
	seen, id, v := 0, 0, ""
	for rows.Scan(&id, &v) {
		if v != fmt.Sprint("value ", id) {
			t.Errorf("row %d is %q", id, v)
		}
		if id <= n {
			seen++
		}
	}
	if err := rows.Close(); err != nil {
		t.Fatalf("read the rows: %v", err)
	}
	if seen != n {
		t.Fatalf("%d of %d rows can be read", seen, n)
	}
}

// writer writes one row after the other until it is stopped.
type writer struct {
	stop   context.CancelFunc
	done   chan struct{}
	last   int // the last row that was acknowledged
	failed []error
}

// write starts a writer whose rows begin after first.
func (r *ring) write(t *testing.T, first int) *writer {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	w := &writer{stop: cancel, done: make(chan struct{}), last: first}
	go func() {
		defer close(w.done)
		pace := time.Tick(100 * time.Millisecond) // leaves the cores to the nodes that start
		for id := first + 1; ctx.Err() == nil; id++ {
			<-pace
			began := time.Now()
			if err := r.put(context.WithoutCancel(ctx), id); err != nil {
				w.failed = append(w.failed, fmt.Errorf("row %d, begun at %s: %w", id, began.Format(time.TimeOnly), err))
				continue
			}
			w.last = id
		}
	}()
	t.Cleanup(func() { cancel(); <-w.done })
	return w
}

// end stops the writer and fails the test if a write failed although the driver
// had repeated it.
func (w *writer) end(t *testing.T) int {
	t.Helper()
	w.stop()
	<-w.done
	if len(w.failed) > 0 {
		t.Fatalf("%d writes failed at QUORUM: %v", len(w.failed), errors.Join(w.failed[:min(3, len(w.failed))]...))
	}
	return w.last
}

func TestServiceCassandraServesWhateverHappens(t *testing.T) {
	c := newCluster(t, 3, 5)
	r := installRing(t, c)
	const rows = 10_000
	r.fill(t, rows)

	step := func(name string, do func(t *testing.T)) {
		t.Helper()
		if t.Failed() {
			return
		}
		began := time.Now()
		t.Run(name, func(t *testing.T) {
			w := r.write(t, rows)
			do(t)
			t.Logf("%d rows were written meanwhile", w.end(t)-rows)
			r.holds(t, rows)
		})
		t.Logf("%s took %v", name, time.Since(began).Round(time.Second))
	}

	step("a host dies", func(t *testing.T) {
		before := r.ready(t, time.Minute, 3)["node-0"] // a seed
		dead := r.host(t, before)
		if err := dead.Crash(); err != nil {
			t.Fatal(err)
		}
		eventually(t, 10*time.Minute, "node-0 is on another host", func() error {
			pods, err := r.pods(t.Context())
			if p := pods["node-0"]; err != nil || p.Node == before.Node || !p.Ready {
				return fmt.Errorf("node-0 on %s: %s, %w", p.Hostname, p.Message, err)
			}
			return nil
		})
		r.ready(t, 2*time.Minute, 3)
		if err := dead.Boot(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := c.waitHealthy(t.Context()); err != nil {
			t.Fatal(err)
		}
		eventually(t, 2*time.Minute, "the old copy and its volume are gone", func() error {
			out, _, err := dead.Run(t.Context(), "sh", "-c", "pgrep -a java; ls /var/lib/dcos/agent/volumes 2>/dev/null")
			if strings.TrimSpace(out) != "" {
				return fmt.Errorf("%q, %w", out, err)
			}
			return nil
		})
	})
	step("it grows and shrinks", func(t *testing.T) {
		r.update(t, `{"nodes": {"count": 4}}`)
		r.ready(t, 10*time.Minute, 4)
		r.update(t, `{"nodes": {"count": 3}}`)
		r.ready(t, 10*time.Minute, 3)
	})
	step("a setting changes", func(t *testing.T) {
		r.update(t, `{"cassandra": {"concurrent_writes": 33}}`)
		r.ready(t, 10*time.Minute, 3)
	})
	step("it is upgraded", func(t *testing.T) {
		r.update(t, `{"service": {"image": "cassandra:5.0.8"}}`)
		r.ready(t, 10*time.Minute, 3)
	})
	step("two machines are drained", func(t *testing.T) {
		pods := r.ready(t, time.Minute, 3)
		first, second := pods["node-0"].Node, pods["node-1"].Node
		c.mustDcos(t, "node", "drain", first)
		c.mustDcos(t, "node", "drain", second)
		drained := ""
		eventually(t, 2*time.Minute, "one of them is empty", func() error {
			pods, err := r.pods(t.Context())
			switch {
			case err != nil:
				return err
			case !pods["node-0"].Ready && !pods["node-1"].Ready:
				t.Fatal("both nodes are down")
			case !pods["node-0"].Ready:
				drained = first
			case !pods["node-1"].Ready:
				drained = second
			default:
				return errors.New("both nodes serve")
			}
			return nil
		})
		c.mustDcos(t, "node", "drain", drained, "--undo")
		other := first
		if drained == first {
			other = second
		}
		eventually(t, 5*time.Minute, "the other one is empty, and the first one serves", func() error {
			pods, err := r.pods(t.Context())
			down := 0
			for _, p := range pods {
				if !p.Ready {
					down++
				}
			}
			if down > 1 {
				t.Fatalf("%d nodes are down: %+v", down, pods)
			}
			for _, p := range pods {
				if !p.Ready && strings.Contains(p.Message, "drain") {
					return err
				}
			}
			return fmt.Errorf("pods %+v, %w", pods, err)
		})
		c.mustDcos(t, "node", "drain", other, "--undo")
		r.ready(t, 5*time.Minute, 3)
	})
	step("all masters are off", func(t *testing.T) {
		before, err := r.pods(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range c.masters {
			mustRun(t, m, "systemctl", "stop", "dcos")
		}
		if err := pause(t.Context(), 90*time.Second); err != nil {
			t.Fatal(err)
		}
		for _, m := range c.masters {
			mustRun(t, m, "systemctl", "start", "dcos")
		}
		if err := c.waitHealthy(t.Context()); err != nil {
			t.Fatal(err)
		}
		after := r.ready(t, 5*time.Minute, 3)
		for name, p := range after {
			if p.Tasks[0].ID != before[name].Tasks[0].ID {
				t.Errorf("%s was restarted", name)
			}
		}
	})
	step("the leader dies during a replacement", func(t *testing.T) {
		before := r.ready(t, time.Minute, 3)["node-2"]
		c.mustDcos(t, "service", "pod", "replace", "cassandra", "node-2")
		eventually(t, time.Minute, "node-2 stops", func() error {
			pods, err := r.pods(t.Context())
			if pods["node-2"].Ready {
				return errors.New("it still serves")
			}
			return err
		})
		leader, err := c.leader(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if err := leader.Crash(); err != nil {
			t.Fatal(err)
		}
		if after := r.ready(t, 10*time.Minute, 3)["node-2"]; after.Tasks[0].ID == before.Tasks[0].ID {
			t.Error("node-2 was not replaced")
		}
		if err := leader.Boot(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
	if t.Failed() {
		return
	}
	t.Run("it is uninstalled with a dead machine", func(t *testing.T) {
		dead := r.host(t, r.ready(t, time.Minute, 3)["node-1"])
		if err := dead.Crash(); err != nil {
			t.Fatal(err)
		}
		c.mustDcos(t, "package", "uninstall", "cassandra", "--yes")
		r.gone(t, 2*time.Minute)
	})
}
