package service

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// PlanBackup is the plan that makes a backup.
const PlanBackup = "save-backup"

// The parameters of that plan. No package can give its own plans such names.
const paramBackup, paramOldest, paramEra = "backup-name", "backup-oldest", "backup-era"

// backupPatience is how long after its start a backup still waits for an instance that is down.
const backupPatience = 10 * time.Minute

func errNoBackups(cfg *dcos.ServiceConfig) error {
	return fmt.Errorf("%w: the package %s %s does not say how to back it up: use a version that does", dcos.ErrInvalid, cfg.Package, cfg.Version)
}

// SetBackup returns the command that tells a service where its backups go, or with nil that it has
// none, and whether instances restart for that. The command is nil if nothing changes.
func SetBackup(v state.View, id dcos.AppID, place *dcos.BackupPlace) (_ state.Command, restarts bool, _ error) {
	s, err := service(v, id)
	if err != nil {
		return nil, false, err
	}
	def, err := (&definitions{known: map[definitionKey]opened{}}).open(v, id, s.Target)
	if err != nil {
		return nil, false, err
	}
	cfg, b := *def.Config, def.spec.backup
	info, _ := v.Cluster()
	switch now, ok := v.ServiceConfig(id, s.Deployed); {
	case place != nil && (b == nil || b.copies && info.Level < level5):
		return nil, false, errNoBackups(&cfg)
	case reflect.DeepEqual(cfg.Backup, place):
		return nil, false, nil
	case !ok && cfg.Restore != nil, ok && (now.Spec != cfg.Spec || !bytes.Equal(now.Options, cfg.Options)): // it may be paused on purpose
		return nil, false, fmt.Errorf("%w: %s is being updated or restored: let that finish first, see `dcos service plan status %s`", dcos.ErrConflict, id, short(id))
	}
	cfg.Backup = place
	put, err := configure(v, id, cfg, nil, nil)
	put.By = "change the target of backups"
	return put, def.KeepsLogs(), err
}

// keepBackup copies into a new configuration what options cannot say.
func keepBackup(v state.View, id dcos.AppID, cfg *dcos.ServiceConfig) {
	if s, ok := v.Service(id); ok {
		if old, ok := v.ServiceConfig(id, s.Target); ok {
			cfg.Backup, cfg.Restore = old.Backup, old.Restore
		}
	}
}

// KeepsLogs reports whether the service can be restored to a point in time.
func (d *Definition) KeepsLogs() bool {
	return d.spec.backup != nil && len(d.spec.backup.continuous) > 0
}

// checkRestore returns an error if the package cannot do the restore of its configuration.
func (d *Definition) checkRestore() error {
	switch from, b := d.Config.Restore, d.spec.backup; {
	case from == nil:
	case b == nil:
		return errNoBackups(d.Config)
	case from.At != 0 && !d.KeepsLogs():
		return fmt.Errorf("%w: the package %s cannot be restored to a point in time: name a backup instead", dcos.ErrInvalid, d.Config.Package)
	}
	return nil
}

// endRestore returns the command that cuts a deployed service off from the backup that it has come
// from, so that no later instance starts with that old data. It is nil if there is nothing to do.
func endRestore(v state.View, s *dcos.Service) state.Command {
	target, ok := v.ServiceConfig(s.ID, s.Target)
	if !ok || target.Restore == nil || s.Deployed == 0 {
		return nil
	}
	cfg := *target
	cfg.Restore = nil
	put, err := configure(v, s.ID, cfg, nil, nil)
	if err != nil {
		return nil // it is being uninstalled
	}
	return put
}

// loadPhases returns the phases that end the deployment of a restored service.
func (e *engine) loadPhases(def *Definition) []dcos.Phase {
	if def.Config.Restore == nil || def.spec.backup == nil || e.s.Deployed != 0 {
		return nil
	}
	return slices.DeleteFunc(phasesOf(def, def.spec.backup.load), func(ph dcos.Phase) bool { return len(ph.Steps) == 0 })
}

func phasesOf(def *Definition, phases []phaseSpec) []dcos.Phase {
	return customPlan(def, new(def.renderer(nil).planType(&planSpec{phases: phases})), nil).Phases
}

// WhyNotRestored returns the failure that holds up the restore of a service, or "".
func WhyNotRestored(v state.View, id dcos.AppID) string {
	s, ok := v.Service(id)
	if !ok {
		return ""
	}
	for _, p := range s.Plans {
		for _, ph := range p.Phases {
			if i := slices.IndexFunc(ph.Steps, func(st dcos.Step) bool { return st.State == dcos.StepFailed }); i >= 0 && p.EndedAt == 0 {
				return ph.Steps[i].Message
			}
		}
	}
	all, _ := instances(v, id)
	for _, i := range all {
		if f := i.row.LastFailure; f != nil && i.down != "" && i.row.Backoff.Failures > 2 {
			return i.name() + ": " + f.Message
		}
	}
	return ""
}

// Backups makes the backups of services, for package backups.
type Backups struct{}

// WhyWait returns why a backup cannot begin now, or "".
func (Backups) WhyWait(v state.View, b *dcos.BackupSeries) string {
	s, err := service(v, b.Of)
	if err != nil {
		return "the service is being uninstalled"
	}
	all, _ := instances(v, s.ID)
	unaware := func(i *instance) bool {
		cfg, ok := v.ServiceConfig(s.ID, i.row.App.Member.Config)
		return !ok || cfg.Backup == nil || *cfg.Backup != b.Place()
	}
	starting := func(i *instance) bool { return i.down != "" }
	if s.Deployed == 0 || slices.ContainsFunc(all, unaware) || s.Deployed != s.Target && slices.ContainsFunc(all, starting) {
		return fmt.Sprintf("a deployment or update has not finished, see `dcos service plan status %s`", short(s.ID))
	}
	return ""
}

// Start returns the command that begins the attempt of a series.
func (Backups) Start(v state.View, b *dcos.BackupSeries) (state.Command, error) {
	return change(v, b.Of, "", func(e *engine) error {
		def, err := e.defs.open(v, b.Of, e.s.Target)
		switch {
		case err != nil:
			return err
		case def.spec.backup == nil:
			return errNoBackups(def.Config)
		}
		if p := e.planFor(PlanBackup); p != nil {
			e.end(p, "a backup to another target takes its place")
		}
		save := def.spec.backup.save
		own := func(command string) phaseSpec {
			return phaseSpec{pod: save[0].pod, command: word{value: command}, first: true}
		}
		specs := slices.Concat([]phaseSpec{own(commandBegin)}, save, []phaseSpec{own(commandSeal), own(commandPrune)})
		phases := phasesOf(def, specs)
		for n, f := range specs {
			if !f.first {
				if def.count(f.pod.value) < e.present(f.pod.value) {
					return fmt.Errorf("%w: instances are leaving, and their data would be missing", dcos.ErrConflict)
				}
				continue
			}
			i := e.peerOf(&instance{pod: f.pod.value})
			if i == nil || len(phases[n].Steps) == 0 {
				return fmt.Errorf("%w: no instance of %s works", dcos.ErrUnavailable, f.pod.value)
			}
			phases[n].Steps[0].Index = i.index
		}
		kept := strings.Join(append([]string{b.Attempt.Oldest}, b.Attempt.Also...), " ")
		params := map[string]string{paramBackup: b.Attempt.Name, paramOldest: kept}
		if b.Era != 0 {
			params[paramEra] = dcos.FormatEra(b.Era)
		}
		e.start(dcos.Plan{Name: PlanBackup, Config: e.s.Target, Phases: phases, Params: params})
		return nil
	})
}

// present counts the instances of a type.
func (e *engine) present(pod string) (n uint32) {
	for _, i := range e.all {
		if i.pod == pod {
			n++
		}
	}
	return n
}

// Follow returns how far the attempt of a series has come, and the command that ends its plan, or
// nil if that has ended.
func (Backups) Follow(v state.View, b *dcos.BackupSeries, now dcos.Time) (out dcos.BackupProgress, end state.Command) {
	out = dcos.BackupProgress{Over: true, Failure: "its plan is gone"}
	s, ok := v.Service(b.Of)
	if !ok {
		return out, nil
	}
	e := newEngine(v, s, now, nil)
	for i := range e.s.Plans {
		p := &e.s.Plans[i]
		if p.Params[paramBackup] != b.Attempt.Name {
			continue
		}
		if out = e.backupProgress(p); p.EndedAt == 0 {
			e.end(p, cmp.Or(out.Failure, "backups to this target were stopped"))
			end = state.PutService{Service: e.s}
		}
	}
	return out, end
}

func (e *engine) backupProgress(p *dcos.Plan) (out dcos.BackupProgress) {
	for _, ph := range p.Phases {
		for n := range ph.Steps {
			st := &ph.Steps[n] // commandID knows a step by its address
			switch i := e.instance(st.Pod, st.Index); {
			case st.State == dcos.StepComplete && st.Command == commandSeal:
				out.Sealed, out.Report = true, e.saidBy(p, st)
			case st.State == dcos.StepComplete && st.Command == commandPrune:
				out.Pruned = e.saidBy(p, st)
			case st.State == dcos.StepComplete:
			case st.State == dcos.StepFailed:
				out.Failure = st.Message
			case i.task != nil && i.task.Unreachable != 0, i.down != "" && e.now.Sub(p.StartedAt) > backupPatience:
				out.Failure = i.name() + " is down: " + i.down
			case st.State == dcos.StepStarted:
				out.Failure = cmp.Or(out.Failure, e.cannotStart(p, st))
			}
		}
		if out.Failure != "" || !over(&ph) {
			break
		}
	}
	if p.Stopped {
		out.Failure = p.Why
	} else if hasGap(p) {
		out.Failure = "one of its steps was skipped"
	}
	out.Over = p.EndedAt != 0 || out.Failure != ""
	return out
}

// saidBy returns the messages of the tasks of a step's command, which may have been removed.
func (e *engine) saidBy(p *dcos.Plan, st *dcos.Step) (said string) {
	id := commandID(e.s.ID, p, st, st.Attempt)
	for _, t := range slices.AppendSeq(slices.Collect(e.view.TasksOf(id)), e.view.EndedTasksOf(id)) {
		said += t.Message + "\n"
	}
	return said
}

// cannotStart returns why the command of a step keeps failing before it runs, as when its directory
// is not mounted, or "". Other plans wait for the command's timeout then.
func (e *engine) cannotStart(p *dcos.Plan, st *dcos.Step) string {
	row, ok := e.view.App(commandID(e.s.ID, p, st, st.Attempt))
	if !ok || row.LastFailure == nil || row.Backoff.Failures <= 2 {
		return ""
	}
	return fmt.Sprintf("%s cannot start on %s: %s", st.Command, row.LastFailure.Host, row.LastFailure.Message)
}

// hasGap reports whether a plan makes a backup and has skipped a step. It must neither be taken
// for complete nor make older backups go.
func hasGap(p *dcos.Plan) bool {
	return p.Params[paramBackup] != "" && slices.ContainsFunc(p.Phases, func(ph dcos.Phase) bool {
		return slices.ContainsFunc(ph.Steps, func(st dcos.Step) bool { return st.State == dcos.StepSkipped })
	})
}
