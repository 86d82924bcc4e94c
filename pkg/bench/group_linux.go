package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// group is a cluster of masters and optionally a fleet of simulated agents, all
// as child processes.
type group struct {
	b       *bench
	work    string
	masters []*masterProc
	fleet   *child
	count   int    // number of agents in the fleet
	status  string // path of the fleet's status file
	token   string // of a user with all permissions
	ca      []byte
	sweep   func() error
}

// masterProc is a master that can be stopped and restarted.
type masterProc struct {
	*child
	dir    string // its working directory
	args   []string
	env    []string
	peer   string // host:port
	api    string // host:port
	client *client.Client
}

// addressOf returns the loopback address of the ith master. Each needs its own,
// because all masters use the same gossip port.
func addressOf(i int) string { return "127.0.0." + strconv.Itoa(i+1) }

// cluster starts masters and returns once all of them vote.
func (b *bench) cluster(ctx context.Context, masters int) (g *group, err error) {
	g = &group{b: b}
	if g.work, g.sweep, err = workspace(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, g.end())
		}
	}()
	ports, err := freePorts(3, masters)
	if err != nil {
		return g, err
	}
	for i := range masters {
		if err := g.add(ctx, i, ports); err != nil {
			return g, err
		}
	}
	return g, await(ctx, "the votes of all masters", 20*time.Millisecond, g.children(), func() (bool, error) {
		s, err := g.masters[0].client.Cluster(ctx)
		voters := 0
		for _, m := range s.Masters {
			if m.Voter && m.Alive {
				voters++
			}
		}
		return err == nil && voters == masters, nil
	})
}

// add starts another master; the first one bootstraps the cluster.
func (g *group) add(ctx context.Context, i int, ports []string) error {
	ip := addressOf(i)
	m := &masterProc{dir: filepath.Join(g.work, "m"+strconv.Itoa(i)), api: net.JoinHostPort(ip, ports[0]), peer: net.JoinHostPort(ip, ports[1])}
	data := filepath.Join(m.dir, "data")
	if err := os.Mkdir(m.dir, 0o700); err != nil {
		return fmt.Errorf("create a directory: %w", err)
	}
	m.args = []string{
		"master", "--bind", ip, "--advertise", ip, "--data-dir", data, "--log-level", "warn", "--node-name", "bench-" + strconv.Itoa(i),
		"--api-port", ports[0], "--peer-port", ports[1], "--gossip-port", ports[2],
	}
	first := append([]string{}, m.args...)
	if i == 0 {
		first = append(first, "--bootstrap")
	} else {
		token, err := g.masters[0].client.CreateToken(ctx, string(dcos.RoleMaster))
		if err != nil {
			return fmt.Errorf("create a join token: %w", err)
		}
		m.env = []string{"DCOS_TOKEN=" + token.Token}
		first = append(first, "--join", g.masters[0].peer)
	}
	var err error
	if m.child, err = g.b.start(m.dir, m.env, first...); err != nil {
		return err
	}
	g.masters = append(g.masters, m)
	if i == 0 {
		r := &running{children: []*child{m.child}}
		if err := r.login(ctx, data, m.api); err != nil {
			return err
		}
		g.token, g.ca = r.token, r.ca
	}
	m.client, err = client.New(client.Config{URL: "https://" + m.api, CA: g.ca, Token: g.token, UserAgent: "dcos-bench"})
	if err != nil {
		return err
	}
	return m.answers(ctx)
}

// answers waits until the master's API can read the state.
func (m *masterProc) answers(ctx context.Context) error {
	return await(ctx, "the API of a master", 5*time.Millisecond, []*child{m.child}, func() (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		_, err := m.client.Cluster(ctx)
		return err == nil, nil
	})
}

// kill kills the process without warning, like a power cut.
func (m *masterProc) kill() {
	_ = m.cmd.Process.Kill() // it may have exited already
	<-m.done
}

// restart starts a master that has exited.
func (m *masterProc) restart(b *bench) (err error) {
	m.child, err = b.start(m.dir, nil, m.args...)
	return err
}

// leader returns the leading master, as reported by any of them.
func (g *group) leader(ctx context.Context) (*masterProc, error) {
	var found *masterProc
	err := await(ctx, "a leader", 5*time.Millisecond, nil, func() (bool, error) {
		for _, m := range g.masters {
			ctx, cancel := context.WithTimeout(ctx, requestTimeout)
			s, err := m.client.Cluster(ctx)
			cancel()
			if err != nil {
				continue
			}
			for _, other := range g.masters {
				if other.api == s.Leader {
					found = other
					return true, nil
				}
			}
		}
		return false, nil
	})
	return found, err
}

func (g *group) children() []*child {
	var out []*child
	for _, m := range g.masters {
		out = append(out, m.child)
	}
	if g.fleet != nil {
		out = append(out, g.fleet)
	}
	return out
}

// end stops all processes, removes all files, and returns the errors.
func (g *group) end() error {
	var errs []error
	if g.fleet != nil {
		errs = append(errs, g.fleet.stop())
	}
	// Stop them concurrently: the last masters of a cluster would wait in vain
	// for a new leader.
	ended := make(chan error, len(g.masters))
	for _, m := range g.masters {
		if m.client != nil {
			m.client.Close()
		}
		_ = m.cmd.Process.Signal(syscall.SIGCONT) // it may still be stopped by silence
		go func() { ended <- m.stop() }()         // until the master has exited
	}
	for range g.masters {
		errs = append(errs, <-ended)
	}
	return errors.Join(append(errs, g.sweep())...)
}

// agents starts the fleet and waits until all its agents have sessions.
func (g *group) agents(ctx context.Context, count int, flags ...string) error {
	token, err := g.masters[0].client.CreateToken(ctx, string(dcos.RoleAgent))
	if err != nil {
		return fmt.Errorf("create a join token: %w", err)
	}
	dir := filepath.Join(g.work, "fleet")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return fmt.Errorf("create a directory: %w", err)
	}
	g.count, g.status = count, filepath.Join(dir, "status")
	args := append([]string{"bench", "agents", "--count", strconv.Itoa(count), "--status", g.status}, flags...)
	for _, m := range g.masters {
		args = append(args, "--master", m.peer)
	}
	if g.fleet, err = g.b.start(dir, []string{"DCOS_TOKEN=" + token.Token}, args...); err != nil {
		return err
	}
	return g.allOnline(ctx, 0)
}

// allOnline waits until all agents are online, since a later moment than the
// given FleetStatus.AllOnline, and the leader counts them as active.
func (g *group) allOnline(ctx context.Context, since int64) error {
	err := await(ctx, "the simulated agents", 20*time.Millisecond, g.children(), func() (bool, error) {
		s := g.fleetStatus()
		return s.Online == g.count && s.AllOnline > since, nil
	})
	if err != nil {
		return fmt.Errorf("%w (%+v)", err, g.fleetStatus())
	}
	return await(ctx, "the nodes", 50*time.Millisecond, g.children(), func() (bool, error) {
		for _, m := range g.masters {
			if s, err := m.client.Cluster(ctx); err == nil {
				return s.Nodes["active"] == g.count, nil
			}
		}
		return false, nil
	})
}

// newFleetStatus waits for a fleet status that was counted after this call. The
// last one written may be older than what the masters have reported since.
func (g *group) newFleetStatus(ctx context.Context) (s FleetStatus, err error) {
	from := time.Now().UnixNano()
	err = await(ctx, "a new status of the simulated agents", 10*time.Millisecond, []*child{g.fleet}, func() (bool, error) {
		s = g.fleetStatus()
		return s.At > from, nil
	})
	return s, err
}

// fleetStatus returns the last status that the fleet has written, or a zero one.
func (g *group) fleetStatus() (s FleetStatus) {
	b, err := os.ReadFile(g.status)
	if err == nil && json.Unmarshal(b, &s) != nil {
		return FleetStatus{}
	}
	return s
}

// spent returns what the masters have used since they were started.
func (g *group) spent() Cost {
	var c Cost
	for _, m := range g.masters {
		c.CPUSeconds += float64(cpuOf(m.pid())) / 1e9
		c.Bytes += bytesWritten(m.pid())
	}
	return c
}

// since returns the difference to an earlier cost.
func (c Cost) since(before Cost) *Cost {
	return &Cost{Fsyncs: c.Fsyncs - before.Fsyncs, Bytes: c.Bytes - before.Bytes, CPUSeconds: round(c.CPUSeconds - before.CPUSeconds)}
}

// silence stops a master without closing its connections.
func (m *masterProc) silence() error { return m.cmd.Process.Signal(syscall.SIGSTOP) }

// resume continues a silenced master.
func (m *masterProc) resume() error { return m.cmd.Process.Signal(syscall.SIGCONT) }
