package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/installer"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/coarse"
	"github.com/dcos-go/dcos/pkg/machine/doctor"
	"github.com/dcos-go/dcos/pkg/machine/systemd"
	"github.com/dcos-go/dcos/pkg/peer/wire"
	"github.com/dcos-go/dcos/pkg/state"
)

// Rows change without a notification, so a master checks its own status: often until
// it is healthy, then only for the row of an agent beside it. Leadership and sessions
// wake it.
const (
	statusInterval     = 100 * time.Millisecond
	calmStatusInterval = time.Second
)

// reportStatus keeps the status line that systemd shows up to date, and calls
// ready once a dev cluster accepts work.
func (p *process) reportStatus(ctx context.Context) error {
	last := ""
	reported := p.ready == nil
	for {
		var leader, session, other <-chan struct{}
		var tick <-chan time.Time
		if p.agent != nil {
			_, session = p.agent.core.Connected()
			other = p.agent.newStatus
		}
		if p.master != nil {
			_, leader = p.master.raft.Leadership()
		}
		text, healthy := p.statusText()
		switch {
		case p.master == nil && healthy:
		case p.master == nil: // the reason may change
			tick = coarse.After(calmStatusInterval)
		case !healthy:
			tick = time.After(statusInterval)
		case p.agent != nil || strings.Contains(text, doctor.NoVote):
			tick = coarse.After(calmStatusInterval)
		}
		if healthy {
			text = installer.Healthy + ": " + text
		}
		if text != last {
			systemd.Status(text)
			p.log.Info("status", "text", text)
			last = text
		}
		if healthy && !reported {
			reported = true
			if err := p.reportReady(); err != nil {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-leader:
		case <-session:
		case <-other:
		case <-tick:
		}
	}
}

// statusText describes the state of the process.
func (p *process) statusText() (text string, healthy bool) {
	healthy = true
	if m := p.master; m != nil {
		lead, _ := m.raft.Leadership()
		_, exists := m.raft.View().Cluster()
		switch {
		case lead.Leader == 0 || !exists:
			text, healthy = "master is waiting for a leader"+p.mastersTried(), false
		case lead.Leader == m.files.ID && !lead.Ready:
			text, healthy = "master is taking over leadership", false
		case lead.Leader == m.files.ID:
			text = "master, leads"
		default:
			text = fmt.Sprintf("master, follows %x", uint64(lead.Leader))
		}
		if row, ok := m.raft.View().Master(m.files.ID); healthy && ok && !row.Voter {
			text += "; " + doctor.NoVote
		}
		if m.lostWrites != "" {
			text += "; " + m.lostWrites
		}
	}
	if p.agent == nil {
		return text, healthy
	}
	if text != "" {
		text += "; "
	}
	if on, _ := p.agent.core.Connected(); !on {
		return text + "agent is looking for the leading master" + p.agent.whyAlone(), false
	}
	if p.master != nil {
		// A master in this process shows the node's state. Otherwise the session is enough.
		if n, ok := p.master.raft.View().Node(p.agent.files.ID); !ok || n.State != dcos.NodeActive {
			return text + "agent is being registered", false
		}
	}
	text += "agent " + string(p.agent.files.ID) + " in session"
	if dcos.Firewall(p.agent.firewall.Load()) > dcos.DropsMapped {
		text += "; " + installer.Firewalled
	}
	switch p.agent.core.Port() {
	case wire.PortOpen:
		text += "; " + installer.PortOpen
	case wire.PortClosed:
		text += fmt.Sprintf("; %s %d: open it for TCP from every master", installer.PortClosed, p.c.AgentPort)
	case wire.PortUnknown:
		text += "; " + installer.PortUntried
	}
	return text, healthy
}

// reportReady passes the dev cluster's addresses and credentials to its user.
func (p *process) reportReady() error {
	m := p.master
	v := m.raft.View()
	info, _ := v.Cluster()
	token, err := m.adminToken(v)
	if err != nil {
		return err
	}
	r := Ready{ClusterID: info.ID, ClusterName: info.Name, URL: "http://" + m.api, Token: token, DataDir: p.c.DataDir}
	r.LoginURL = r.URL + "/#/login?token=" + m.gate.LoginLink(dcos.FirstAdmin)
	if p.agent != nil {
		r.NotEnforced = p.agent.node.NotEnforced
	}
	if p.c.Mesos {
		r.Mesos, r.Marathon, r.MesosAgent = p.plain.mesos.Addr().String(), p.plain.marathon.Addr().String(), p.plain.agent.Addr().String()
	}
	p.ready(r)
	return nil
}

// adminToken returns a bearer token of the first admin.
func (m *master) adminToken(v state.View) (string, error) {
	u, ok := v.User(dcos.FirstAdmin)
	if !ok {
		return "", fmt.Errorf("%w: this cluster no longer has a user %s: log in with `dcos auth login`", dcos.ErrNotFound, dcos.FirstAdmin)
	}
	return m.gate.Issue(u)
}

// whyAlone says what may keep the agent from the masters.
func (a *localAgent) whyAlone() string {
	if err := a.files.Renewer.Trouble(); err != nil {
		return ": " + err.Error()
	}
	if a.master != nil {
		return ""
	}
	return a.mastersTried()
}

// mastersTried names the addresses at which this machine looks for masters.
func (p *process) mastersTried() string {
	all := slices.Compact(slices.Sorted(slices.Values(p.knownMasters())))
	if len(all) == 0 {
		return ""
	}
	return " at " + strings.Join(all, ", ") + " (if the masters have other addresses now, list those and run `dcos install --hosts FILE`, or use `dcos install --join`)"
}
