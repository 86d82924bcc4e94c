//go:build proof

package node

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/master/cluster/consensus"
	"github.com/dcos-go/dcos/pkg/master/cluster/masterdir"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// group is a group of masters in this process, each with its own loopback
// address.
type group struct {
	t     *testing.T
	ports config.Config
	api   *client.Client
	token string
	first *masterRun
}

// masterRun is one run of a master.
type masterRun struct {
	dir  string
	host string
	stop context.CancelFunc
	err  chan error
}

// newGroup starts the first master and logs in.
func newGroup(t *testing.T) *group {
	t.Helper()
	g := &group{t: t}
	g.ports.APIPort, g.ports.PeerPort, g.ports.GossipPort = freePort(t), freePort(t), freePort(t)
	g.first = g.start(1)
	g.login(g.first)
	return g
}

func freePort(t *testing.T) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}

// config returns the configuration of a master. It gets a new data directory if
// dir is "".
func (g *group) config(number int, dir string) config.Config {
	g.t.Helper()
	if dir == "" {
		dir = g.t.TempDir()
	}
	c := config.Defaults()
	c.APIPort, c.PeerPort, c.GossipPort = g.ports.APIPort, g.ports.PeerPort, g.ports.GossipPort
	c.Bind = fmt.Sprintf("127.0.71.%d", number)
	c.Advertise, c.DataDir, c.Token = c.Bind, dir, g.token
	if c.Bootstrap = g.token == ""; !c.Bootstrap {
		c.Join = []string{g.peer(1), g.peer(2)}
	}
	return c
}

func (g *group) start(number int) *masterRun { return g.startIn(g.config(number, "")) }

func (g *group) startIn(c config.Config) *masterRun {
	ctx, cancel := context.WithCancel(context.Background())
	m := &masterRun{dir: c.DataDir, host: c.Advertise, stop: cancel, err: make(chan error, 1)}
	ended := make(chan struct{})
	go func() { m.err <- Master(ctx, c, slog.New(slog.DiscardHandler)); close(ended) }()
	g.t.Cleanup(func() { cancel(); <-ended })
	return m
}

func (g *group) peer(number int) string {
	return link.HostPort(fmt.Sprintf("127.0.71.%d", number), g.ports.PeerPort)
}

// eventually waits until look succeeds.
func (g *group) eventually(what string, look func() error) {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), time.Minute)
	defer cancel()
	for {
		err := look()
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			g.t.Fatalf("%s: %v", what, err)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// login creates the client and a join token for masters, with the first
// master's admin account.
func (g *group) login(first *masterRun) {
	g.t.Helper()
	g.eventually("log in", func() error {
		account, err := os.ReadFile(filepath.Join(first.dir, "admin"))
		if err != nil {
			return err
		}
		secrets, err := auth.LoadClusterKeys(filepath.Join(first.dir, "master"))
		if err != nil {
			return err
		}
		api, err := client.New(client.Config{
			URL: "https://" + link.HostPort("127.0.71.1", g.ports.APIPort),
			CA:  pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: secrets.CA.Cert().Raw}),
		})
		if err != nil {
			return err
		}
		lines := strings.Fields(string(account))
		bearer, err := api.Login(g.t.Context(), lines[0], lines[1])
		if err != nil {
			return err
		}
		g.api = api.As(bearer)
		token, err := g.api.CreateToken(g.t.Context(), "master")
		g.token = token.Token
		return err
	})
	g.t.Cleanup(g.api.Close)
}

// vote waits until exactly want masters are listed and all of them vote.
func (g *group) vote(want int) {
	g.t.Helper()
	g.eventually(fmt.Sprintf("%d masters vote", want), func() error {
		s, err := g.api.Cluster(g.t.Context())
		if err != nil {
			return err
		}
		for _, m := range s.Masters {
			if !m.Voter || len(s.Masters) != want {
				return fmt.Errorf("masters are %+v", s.Masters)
			}
		}
		return nil
	})
}

// joined waits until a master is listed with the id of this run.
func (g *group) joined(m *masterRun) {
	g.t.Helper()
	g.eventually("it is listed", func() error {
		id := datadir.Words(filepath.Join(m.dir, "master", "id"))
		s, err := g.api.Cluster(g.t.Context())
		if err == nil && !slices.ContainsFunc(s.Masters, func(have client.MasterStatus) bool { return len(id) > 0 && have.ID == id[0] }) {
			err = fmt.Errorf("masters are %+v", s.Masters)
		}
		return err
	})
}

func TestAMasterThatIsUninstalledOrInstalledAnewLeavesNoVoteBehind(t *testing.T) {
	g := newGroup(t)
	first := g.first
	second, third := g.start(2), g.start(3)
	g.vote(3)

	// Its data is lost, twice.
	for range 2 {
		third.stop()
		if err := <-third.err; err != nil {
			t.Error(err)
		}
		third = g.start(3)
		g.joined(third)
		g.vote(3)
	}
	// Each of them is the leader when it leaves.
	for i, m := range []*masterRun{second, third} {
		id := datadir.Words(filepath.Join(m.dir, "master", "id"))[0]
		g.eventually("it leads", func() error { return g.api.ChangeMaster(t.Context(), id, "lead") })
		msg, err := Uninstalling{DataDir: m.dir, Advertise: m.host}.Leave(t.Context())
		if err != nil || !strings.Contains(msg, "go on without this one") {
			t.Fatalf("%q, %v", msg, err)
		}
		if err := <-m.err; !errors.Is(err, consensus.ErrRemoved) {
			t.Errorf("process of a master that has left: %v", err)
		}
		g.vote(2 - i)
	}
	// The repair that a removed master advises makes it a member again.
	c := g.config(3, third.dir)
	s, err := masterdir.OpenStopped(c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	err = s.Wipe(false)
	s.Close()
	if err != nil {
		t.Fatal(err)
	}
	third = g.startIn(c)
	g.vote(2)
	for range 2 { // uninstalling may be repeated
		if _, err := (Uninstalling{DataDir: third.dir, Advertise: third.host}).Leave(t.Context()); err != nil {
			t.Error(err)
		}
		g.vote(1)
	}
	g.eventually("the last master records that it is alone", func() error {
		if others := datadir.Masters(first.dir); len(others) > 0 {
			return fmt.Errorf("it knows %v", others)
		}
		return nil
	})
	if msg, err := (Uninstalling{DataDir: first.dir, Advertise: first.host}).Leave(t.Context()); err != nil || !strings.Contains(msg, "the last master") {
		t.Errorf("the last one: %q, %v", msg, err)
	}
}

func TestAJoinTokenForOneMachineLetsOneIn(t *testing.T) {
	g := newGroup(t)
	g.start(2)
	g.vote(2)
	for number := range 2 { // the leader and a follower
		made, err := g.api.NewToken(t.Context(), client.TokenRequest{Role: "agent", Once: true})
		if err != nil {
			t.Fatal(err)
		}
		token, err := auth.ParseToken(made.Token)
		if err != nil {
			t.Fatal(err)
		}
		join := func(id string) error {
			_, err := auth.Join(t.Context(), g.peer(number+1), token, auth.Joining{Role: dcos.RoleAgent, ID: id})
			return err
		}
		if err := join("n-1"); err != nil {
			t.Errorf("the first machine, at master %d: %v", number+1, err)
		}
		if err := join("n-2"); !errors.Is(err, dcos.ErrDenied) {
			t.Errorf("the second machine, at master %d: %v, want ErrDenied", number+1, err)
		}
	}
}

func TestAnAgentThatIsUninstalledLeavesTheListOfNodes(t *testing.T) {
	g := newGroup(t)
	made, err := g.api.CreateToken(t.Context(), "agent")
	if err != nil {
		t.Fatal(err)
	}
	c := config.Defaults()
	c.AgentPort, c.GossipPort, c.Isolation, c.BridgeSubnet = freePort(t), g.ports.GossipPort, "process", "none"
	c.Bind, c.Advertise, c.DataDir, c.Token, c.Join = "127.0.71.9", "127.0.71.9", t.TempDir(), made.Token, []string{g.peer(1)}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- Agent(ctx, c, slog.New(slog.DiscardHandler)) }()
	nodes := func(want int) func() error {
		return func() error {
			all, err := g.api.Nodes(t.Context(), client.Query{})
			if err == nil && len(all.Items) != want {
				err = fmt.Errorf("%d nodes: %+v", len(all.Items), all.Items)
			}
			select {
			case early := <-ended:
				t.Fatalf("the agent has ended: %v", early)
			default:
			}
			return err
		}
	}
	g.eventually("the node is listed", nodes(1))
	copied := Uninstalling{DataDir: c.DataDir, Advertise: "127.0.71.8"}
	if msg := copied.Gone(t.Context()); !strings.Contains(msg, "is a copy of it") {
		t.Errorf("a copy of its disk: %s", msg)
	}
	if err := nodes(1)(); err != nil {
		t.Error(err)
	}
	stop()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
	if msg := (Uninstalling{DataDir: c.DataDir, Advertise: c.Advertise}).Gone(t.Context()); !strings.Contains(msg, "has removed node n-") {
		t.Error(msg)
	}
	if err := nodes(0)(); err != nil {
		t.Error(err)
	}
}
