// Package rehearsal plays the life of a service on a pretended cluster, for the authors
// of packages: it is deployed, loses a machine, grows, shrinks, is changed and is
// uninstalled.
//
// The real scheduler and the real engine for services run on a state of their own.
// Time is pretended too, and the agents do what they are told: every process starts and
// every command succeeds. What does not end in a rehearsal can therefore not end in a
// cluster either.
package rehearsal

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Play describes a rehearsal.
type Play struct {
	// Config is the configuration to install.
	Config dcos.ServiceConfig
	// Configure returns the configuration with other options, as JSON, or an error if
	// the package does not allow them.
	Configure func(options []byte) (dcos.ServiceConfig, error)
	Machines  int
	Size      resource.Set // of each machine
}

// Report is what happened.
type Report struct {
	Machines int     `json:"machines"`
	Scenes   []Scene `json:"scenes"`
}

// Ended reports whether everything came to an end.
func (r *Report) Ended() bool {
	return !slices.ContainsFunc(r.Scenes, func(s Scene) bool { return s.Stuck != "" })
}

// Scene is a part of the play.
type Scene struct {
	Name   string  `json:"name"` // such as "deploy" or "lose"
	Title  string  `json:"title"`
	Events []Event `json:"events"`
	// Seconds is how long it took.
	Seconds int64 `json:"seconds"`
	// Restarted are the instances that were there before and have another process.
	Restarted []string `json:"restarted,omitempty"`
	// Stuck says why the scene does not end, "" if it does.
	Stuck string `json:"stuck,omitempty"`
}

// Event is the end of a step.
type Event struct {
	Seconds int64  `json:"seconds"` // since the scene began
	Plan    string `json:"plan"`
	Phase   string `json:"phase"`
	Step    string `json:"step"`
	State   string `json:"state"` // as in service.StepStatus
	What    string `json:"what"`
}

// patience is how long a scene may take after the service has replaced what it lost.
const patience = 24 * time.Hour

type stage struct {
	*cluster
	play   *Play
	id     dcos.AppID
	report Report
}

// Run plays everything. It stops early at a scene that does not end. The error is about
// the package or the request.
func Run(p Play) (Report, error) {
	c, err := newCluster(p.Machines, p.Size)
	if err != nil {
		return Report{}, err
	}
	s := stage{cluster: c, play: &p, id: p.Config.Service, report: Report{Machines: p.Machines}}
	def, err := service.Open(&p.Config)
	if err != nil {
		return s.report, err
	}
	install, err := service.Install(s.view, p.Config, madeValues(def))
	if err != nil {
		return s.report, err
	}
	s.scene("deploy", "The service is deployed", install)
	for _, next := range []func(*service.Definition) error{s.lose, s.scale, s.change, s.plans, s.uninstall} {
		if !s.report.Ended() {
			break
		}
		if err := next(def); err != nil {
			return s.report, err
		}
	}
	return s.report, nil
}

// madeValues returns pretended values of the kinds that a definition asks for.
func madeValues(def *service.Definition) map[string]string {
	out := def.NewValues()
	for name, kind := range out {
		switch kind {
		case "uuid":
			out[name] = "00000000-0000-4000-8000-000000000000"
		case "password":
			out[name] = "AAAAAAAAAAAAAAAAAAAAAAAA" // standard base64, unlike the next one
		default:
			out[name] = "AAAAAAAAAAAAAAAAAAAAAA"
		}
	}
	return out
}

// scene applies commands, and lets time pass until the service is whole again.
func (s *stage) scene(name, title string, cmds ...state.Command) {
	out := Scene{Name: name, Title: title, Events: []Event{}}
	from, before := s.now, s.tasks()
	log := newLog(&out, from)
	log.skip(s.view, s.id)
	if err := s.do(cmds...); err != nil {
		out.Stuck = err.Error()
		s.report.Scenes = append(s.report.Scenes, out)
		return
	}
	ended := s.run(from.Add(patience), func() { log.look(s.view, s.id, s.now) }, func() bool { return s.waiting() == "" })
	out.Seconds = int64(s.now.Sub(from) / time.Second)
	if !ended {
		out.Stuck = s.waiting()
	}
	for app, task := range s.tasks() {
		if had, ok := before[app]; ok && had != task {
			out.Restarted = append(out.Restarted, strings.TrimPrefix(string(app), string(s.id)+"/"))
		}
	}
	slices.Sort(out.Restarted)
	s.report.Scenes = append(s.report.Scenes, out)
	s.now = s.now.Add(time.Minute)
}

// tasks returns the task of each instance.
func (s *stage) tasks() map[dcos.AppID]dcos.TaskID {
	out := make(map[dcos.AppID]dcos.TaskID)
	if status, err := service.StatusOf(s.view, s.id, s.now); err == nil {
		for _, i := range status.Instances {
			out[i.App] = i.Task
		}
	}
	return out
}

// waiting returns what the service still waits for, "" if it is whole or gone.
func (s *stage) waiting() string {
	status, err := service.StatusOf(s.view, s.id, s.now)
	if errors.Is(err, dcos.ErrNotFound) {
		return s.left()
	}
	if err != nil {
		return err.Error()
	}
	for _, p := range status.Plans {
		if p.EndedAt != 0 {
			continue
		}
		for _, ph := range p.Phases {
			for _, st := range ph.Steps {
				if st.State != service.StateComplete {
					return fmt.Sprintf("plan %s, %s: %s", p.Name, st.Name, s.reason(&st))
				}
			}
		}
		return "plan " + p.Name + " is under way"
	}
	for _, i := range status.Instances {
		if !i.Ready {
			return i.Name + ": " + i.Why
		}
	}
	return ""
}

// reason returns why a step waits. If it waits for a machine, it says what the machines
// lack.
func (s *stage) reason(st *service.StepStatus) string {
	why, err := explain(s.view, st.App, s.now)
	if err != nil || why == "" {
		return st.Why
	}
	return cmp.Or(st.Why, "it waits") + " (" + why + ")"
}

// left returns what an uninstalled service has left behind.
func (s *stage) left() string {
	for row := range s.view.Apps() {
		return string(row.App.ID) + " is left"
	}
	for v := range s.view.Volumes() {
		return "volume " + string(v.ID) + " is left"
	}
	return ""
}
