package node

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/master/cluster/roster"
	"github.com/dcos-go/dcos/pkg/master/control"
	"github.com/dcos-go/dcos/pkg/state"
)

// adminAccount is the first user of a new cluster. Its password stays in a file
// of mode 0600 on the first master until somebody removes that file.
type adminAccount struct{ name, password string }

// adminName is the name of the first user.
const adminName = dcos.FirstAdmin

// maintainInterval is how often the leader checks the rows and votes of the
// masters.
const maintainInterval = 500 * time.Millisecond

// announce tells gossip, the log and the timeline of each term, and runs the meter during it.
func (m *master) announce(ctx context.Context, l leadership) error {
	return control.EachTerm(ctx, l.Lead, func(term context.Context) {
		var counting sync.WaitGroup
		counting.Go(func() { m.meter.Follow(term, m.raft) }) // until the term ends
		now, _ := m.raft.Leadership()
		if err := m.gossip.SetLeading(now.Term); err != nil {
			m.log.Warn("cannot announce leadership by gossip", "err", err)
		}
		m.log.Info("this master is the leader", "term", now.Term)
		note := state.NoteLeader{Master: m.files.id}
		if v := m.raft.View(); v.CheckLevel(note) == nil && len(slices.Collect(v.Masters())) > 1 {
			if _, err := m.raft.Propose(term, state.Origin{}, note); err != nil {
				m.log.Info("the timeline may lack this change of leader", "err", err)
			}
		}
		if counting.Wait(); ctx.Err() == nil {
			m.log.Info("this master is no longer the leader")
			if err := m.gossip.SetLeading(0); err != nil {
				m.log.Warn("cannot announce the end of leadership by gossip", "err", err)
			}
		}
	})
}

// rosterController creates the cluster, keeps the masters' rows up to date and turns learners into voters.
func (m *master) rosterController() control.Controller {
	return control.Controller{Name: "masters", Begin: func(dcos.Time) control.Step {
		seen := roster.Begin(roster.Policy{
			DeadMaster: time.Duration(m.c.DeadMasterMinutes) * time.Minute, DeadAgent: time.Duration(m.c.DeadAgentMinutes) * time.Minute,
		}, time.Now())
		var catchUp time.Time
		maintain := control.Chore(func(ctx context.Context) error {
			if !time.Now().Before(catchUp) {
				catchUp = m.catchUp(ctx)
			}
			return m.maintain(ctx, seen)
		})
		return func(t *control.Turn) {
			maintain(t)
			t.WakeIn(coarse.Round(m.maintainPause()))
		}
	}}
}

// maintainPause lets a sole master sleep until its next tick.
func (m *master) maintainPause() time.Duration {
	if s := m.raft.Stats(); len(s.Voters)+len(s.Learners) == 1 {
		return coarse.Every
	}
	return maintainInterval
}

func (m *master) maintain(ctx context.Context, term *roster.Term) error {
	if _, ok := m.raft.View().Cluster(); !ok {
		if err := m.initCluster(ctx); err != nil {
			return err
		}
	}
	if err := m.writeRows(ctx, m.changedRows); err != nil {
		return err
	}
	if err := m.recordStart(ctx); err != nil {
		return err
	}
	if err := m.retireNodes(ctx, term); err != nil {
		return err
	}
	return m.maintainMembers(ctx, term)
}

// writeRows proposes the changes that a function derives from the masters'
// rows. Calls run one at a time, since two that read the same row would undo
// each other's change.
func (m *master) writeRows(ctx context.Context, change func(state.View) []state.Command) error {
	release, err := m.rowLock.acquire(ctx)
	if err != nil {
		return err
	}
	defer release()
	if cmds := change(m.raft.View()); len(cmds) > 0 {
		return m.propose(ctx, cmds...)
	}
	return nil
}

func (m *master) changedRows(v state.View) []state.Command {
	own := m.row()
	return append(m.devEdges(v, own), roster.Rows(v, m.raft.Stats().Status, own, dcos.TimeOf(time.Now()))...)
}

// row returns what this master's row says about itself.
func (m *master) row() dcos.Master {
	return dcos.Master{ID: m.files.id, Name: m.hostname, Peer: m.peer, API: m.api, Level: config.FeatureLevel, Version: config.Version, Node: m.ownAgent()}
}

func (m *master) propose(ctx context.Context, cmds ...state.Command) error {
	res, err := m.raft.Propose(ctx, state.Origin{}, cmds...)
	if err != nil {
		return err
	}
	return res.Err()
}

// initCluster proposes the first rows of a new cluster: the cluster, this
// master and the first admin. The admin's password is on disk before the state
// has its hash, so that a crash cannot leave a cluster that nobody can log in
// to.
func (m *master) initCluster(ctx context.Context) error {
	chosen, err := clusterSecret(m.c)
	if err != nil {
		return err
	}
	admin, err := m.adminFile(chosen)
	if err != nil {
		return err
	}
	salt := make([]byte, 16)
	if _, err := rand.Read(salt); err != nil {
		return fmt.Errorf("generate a salt: %w", err)
	}
	hash := auth.HashPassword(admin.password, salt)
	own := m.row()
	own.Voter = true
	first := []state.Command{
		state.InitCluster{Info: dcos.ClusterInfo{ID: m.files.cluster(), Name: m.c.Cluster, Level: config.FeatureLevel}},
		state.PutMaster{Master: own},
		state.PutUser{User: dcos.User{ID: admin.name, PasswordHash: hash, Grants: []dcos.Grant{{Path: "/", Actions: []string{auth.ActionFull}}}}, Create: true},
	}
	if chosen != nil {
		for _, role := range []dcos.Role{dcos.RoleMaster, dcos.RoleAgent} {
			_, row, err := chosen.Token(role)
			if err != nil {
				return err
			}
			first = append(first, state.PutToken{Token: row})
		}
	}
	if err = m.propose(ctx, first...); err != nil {
		return fmt.Errorf("initialize the cluster's state: %w", err)
	}
	m.log.Info("cluster created", "cluster", m.files.cluster(), "admin", admin.name, "password_file", m.adminPath())
	return nil
}

func (m *master) adminPath() string {
	if m.c.AdminFile != "" {
		return m.c.AdminFile
	}
	return filepath.Join(m.c.DataDir, "admin")
}

// adminFile reads the first admin's name and password. If there is no file, it
// creates one with the password that follows from a cluster secret, or a random one.
func (m *master) adminFile(chosen *auth.ClusterSecret) (adminAccount, error) {
	if lines := readLines(m.adminPath()); len(lines) == 2 {
		return adminAccount{lines[0], lines[1]}, nil
	}
	var b [15]byte
	if _, err := rand.Read(b[:]); err != nil {
		return adminAccount{}, fmt.Errorf("generate the first password: %w", err)
	}
	a := adminAccount{adminName, strings.ToLower(base32.StdEncoding.EncodeToString(b[:]))}
	if chosen != nil {
		a.password = chosen.AdminPassword()
	}
	return a, writeFile(m.adminPath(), []byte(a.name+"\n"+a.password+"\n"))
}
