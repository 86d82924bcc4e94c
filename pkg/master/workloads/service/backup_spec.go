package service

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// backupSpec says how a service saves its data and gets it back.
type backupSpec struct {
	line       int
	save, load []phaseSpec
	seed       []phaseSpec // only pod and command
	continuous []word      // pods
	copies     bool        // see copyByDefault
}

// The commands that the engine adds to the pod of the first phase that saves.
const (
	commandBegin = "begin-backup"
	commandSeal  = "verify-backup"
	commandPrune = "prune-backups"
)

func (r *reader) backup(path string, n *yaml.Node) *backupSpec {
	b := &backupSpec{line: n.Line}
	r.object(path, n, fields{
		"save": func(path string, n *yaml.Node) { b.save = r.phases(path, n) },
		"load": func(path string, n *yaml.Node) { b.load = r.phases(path, n) },
		"seed": func(path string, n *yaml.Node) {
			r.named(path, n, func(pod, path string, n *yaml.Node) {
				b.seed = append(b.seed, phaseSpec{line: n.Line, pod: word{n.Line, pod}, command: r.word(path, n)})
			})
		},
		"continuous": func(path string, n *yaml.Node) {
			for i, e := range r.list(path, n) {
				b.continuous = append(b.continuous, r.word(at(path, i), e))
			}
		},
	})
	if len(b.save) == 0 || len(b.load)+len(b.seed)+len(b.continuous) == 0 {
		r.add(n.Line, path, "must have save, and a way back: seed, load or continuous")
	}
	return b
}

// checkBackup checks the names in the key backup, and adds the engine's own commands.
func (r *reader) checkBackup(s *spec) {
	b := s.backup
	if b == nil || len(b.save) == 0 {
		return
	}
	all := map[string][]phaseSpec{"backup.save": b.save, "backup.load": b.load, "backup.seed": b.seed}
	for _, path := range sortedKeys(all) {
		for i := range all[path] {
			f := &all[path][i]
			if r.checkPhase(s, at(path, i), f); f.command.line == 0 && path == "backup.save" {
				r.add(f.line, at(path, i), "must have command")
			}
		}
	}
	for i, pod := range b.continuous {
		r.checkPhase(s, at("backup.continuous", i), &phaseSpec{line: pod.line, pod: pod})
	}
	if slices.ContainsFunc(s.plans, func(p planSpec) bool { return p.name == PlanBackup }) {
		r.add(b.line, "plans."+PlanBackup, "is the plan of the key backup: choose another name")
	}
	p := s.pod(b.save[0].pod.value)
	if p == nil || p.command(b.save[0].command.value) == nil {
		return
	}
	like := *p.command(b.save[0].command.value) // whose files they must be able to read
	for _, name := range []string{commandBegin, commandSeal, commandPrune} {
		if p.command(name) != nil {
			r.add(b.line, "pods."+p.name+".commands."+name, "is a command of the key backup: choose another name")
		}
		p.commands = append(p.commands, b.ownCommand(name, &like.containerSpec))
	}
}

func (b *backupSpec) ownCommand(name string, like *containerSpec) commandSpec {
	return commandSpec{
		containerSpec: containerSpec{name: name, line: b.line, image: like.image, user: like.user},
		timeout:       text{path: "backup", line: b.line, source: "24h"}, retries: text{path: "backup", line: b.line, source: "0"},
	}
}

func (b *backupSpec) isContinuous(pod string) bool {
	return slices.ContainsFunc(b.continuous, func(w word) bool { return w.value == pod })
}

func runsIn(phases []phaseSpec, pod, command string) bool {
	return slices.ContainsFunc(phases, func(f phaseSpec) bool { return f.pod.value == pod && f.command.value == command })
}

// connectInstance gives an instance's pod what it needs of backups.
func (r *renderer) connectInstance(p *podSpec, a *dcos.App) {
	b, cfg := r.def.spec.backup, r.def.Config
	if b == nil {
		return
	}
	if i := slices.IndexFunc(b.seed, func(f phaseSpec) bool { return f.pod.value == p.name }); i >= 0 && cfg.Restore != nil {
		c := r.commandContainer(p, p.command(b.seed[i].command.value))
		c.Name, c.Kind, c.Need = dcos.SeedContainer, dcos.ContainerInit, a.Pod.Containers[mainIndex(p)].Need
		c.Limits = &dcos.ResourceLimits{CPUs: max(c.Limits.CPUs, c.Need.CPUs), Mem: max(c.Limits.Mem, c.Need.Mem)}
		c.MakeRoomFor(cfg.Restore.Place)
		if b.copies {
			copyVolumes(&c, "seed", a.Member.Index)
		}
		a.Pod.Containers = slices.Insert(a.Pod.Containers, 0, c)
		if a.Readiness != nil {
			a.Readiness.Container++
		}
		for i := range a.HealthChecks {
			a.HealthChecks[i].Container++
		}
	}
	for i := range a.Pod.Containers {
		c := &a.Pod.Containers[i]
		if cfg.Backup != nil && b.isContinuous(p.name) {
			cfg.Backup.SaveFrom(a, c, "", "")
		}
		if cfg.Restore != nil && (b.isContinuous(p.name) || c.Name == dcos.SeedContainer) {
			cfg.Restore.RestoreInto(a, c, cfg.Package)
		}
	}
}

// connectCommand is connectInstance for the pod of a command.
func (r *renderer) connectCommand(p *podSpec, a *dcos.App, run CommandRun) {
	b, cfg, c := r.def.spec.backup, r.def.Config, &a.Pod.Containers[0]
	if b == nil || b.copies && run.Params[paramBackup] == "" {
		return
	}
	switch run.Name {
	case commandCopy:
		if b.copies {
			copyVolumes(c, "snapshot", a.Member.Index)
			c.Pause = &dcos.BackupHooks{}
		}
	case commandBegin:
		c.RunStore("begin")
	case commandSeal:
		c.RunStore("seal", cfg.Package)
	case commandPrune:
		c.RunStore(strings.Fields("prune " + run.Params[paramOldest])...)
	}
	if name := run.Params[paramBackup]; cfg.Backup != nil && (name != "" || b.isContinuous(p.name)) {
		cfg.Backup.SaveFrom(a, c, name, run.Params[paramEra])
		c.MakeRoomFor(*cfg.Backup)
	}
	if cfg.Restore != nil && (runsIn(b.load, p.name, run.Name) || b.isContinuous(p.name)) {
		cfg.Restore.RestoreInto(a, c, cfg.Package)
		c.MakeRoomFor(cfg.Restore.Place)
	}
}
