package service

import (
	"fmt"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// commandCopy copies the volumes of an instance into a backup, or as a seed out of one.
const commandCopy = "copy-volumes"

var copyCommands = []string{commandBegin, commandCopy, commandSeal, commandPrune}

// copyByDefault gives a package without the key backup the backups of an app, if one type of pod
// has volumes and its instances are independent. Copies of members would not fit together, and
// might join the original.
func copyByDefault(s *spec) {
	var p *podSpec
	for i := range s.pods {
		if len(s.pods[i].volumes) == 0 {
			continue
		} else if p != nil {
			return
		}
		p = &s.pods[i]
	}
	if p == nil || p.joined.value+p.leave.value+p.gone.value+p.mayStop.value != "" ||
		slices.ContainsFunc(copyCommands, func(name string) bool { return p.command(name) != nil }) ||
		slices.ContainsFunc(s.plans, func(p planSpec) bool { return p.name == PlanBackup }) {
		return
	}
	phases := []phaseSpec{{pod: word{value: p.name}, command: word{value: commandCopy}}}
	s.backup = &backupSpec{line: p.line, copies: true, save: phases, seed: phases}
	for _, name := range copyCommands {
		p.commands = append(p.commands, s.backup.ownCommand(name, &containerSpec{}))
	}
}

// adds reports whether copyByDefault has added a command.
func (b *backupSpec) adds(command string) bool {
	return b != nil && b.copies && slices.Contains(copyCommands, command)
}

// copyVolumes makes a container run `dcos store` on all volumes of an instance. It mounts them
// side by side, since the package may nest them.
func copyVolumes(c *dcos.PodContainer, verb string, index uint32) {
	c.RunStore(verb)
	for i := range c.Mounts {
		m := &c.Mounts[i]
		m.Path, m.ReadOnly = "/opt/dcos/volume-"+m.Volume, verb != "seed"
		c.Args = append(c.Args, fmt.Sprintf("%d.%s=%s", index, m.Volume, m.Path))
	}
}
