package installer

import "github.com/dcos-go/dcos/pkg/config"

// packaged is where a distribution's package puts the binary, which then belongs to the
// package manager: install uses it in place, and uninstall leaves it.
const packaged = "/usr/bin/dcos"

// agentUnit is the unit of a package for machines that are only agents. `dcos install`
// does not use it.
const agentUnit = "dcos-agent.service"

// PackageUnits returns the systemd units of a distribution's package, by file name. They
// are for machines whose configuration comes from elsewhere; what `dcos install` writes
// takes precedence over them.
func PackageUnits() map[string]string {
	p := DefaultPaths()
	p.Binary = packaged
	return map[string]string{
		Unit:      unitFile(Options{Role: RoleBoth, forPackage: true}, p, config.Config{}), // a master that may be an agent too
		agentUnit: unitFile(Options{Role: RoleAgent, forPackage: true}, p, config.Config{}),
	}
}

// units returns the units that may run dcos on this machine.
func (p Paths) units() []string {
	if p.Binary == packaged {
		return []string{Unit, agentUnit}
	}
	return []string{Unit}
}
