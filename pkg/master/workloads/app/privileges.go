package app

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// privilegeOf returns the privilege that an option of docker run needs, or "".
func privilegeOf(p dcos.Parameter) string {
	if p.Key == "device" {
		d, _ := dcos.ParseDevice(p.Value) // checkProcess refuses it
		return d.Host
	}
	return ""
}

// CheckPrivileges checks that a definition has only the privileges that are granted to its id. It
// returns a *dcos.InvalidFields. Capabilities are left to agents, which may grant them to all.
func CheckPrivileges(a *dcos.App, granted dcos.Privileges) error {
	var f form
	check := func(at, what string) {
		if err := granted.Allow(a.ID, what); what != "" && err != nil {
			f.rule(at, "%v", err)
		}
	}
	if a.Container == nil {
		return nil
	} else if a.Container.Privileged {
		check("/container/docker/privileged", dcos.Privileged)
	}
	for i, p := range a.Container.Parameters {
		check(fmt.Sprintf("/container/docker/parameters(%d)/value", i), privilegeOf(p))
	}
	return f.err()
}

// DropPrivileges takes from a definition what CheckPrivileges would refuse, and returns warnings.
func DropPrivileges(a *dcos.App, granted dcos.Privileges) (warnings []string) {
	lacks := func(what string) bool {
		err := granted.Allow(a.ID, what)
		if what == "" || err == nil {
			return false
		}
		warnings = append(warnings, strings.Replace(err.Error(), ";", ", so the service runs without it;", 1))
		return true
	}
	if c := a.Container; c != nil {
		c.Privileged = c.Privileged && !lacks(dcos.Privileged)
		c.Parameters = append([]dcos.Parameter(nil), slices.DeleteFunc(c.Parameters, func(p dcos.Parameter) bool { return lacks(privilegeOf(p)) })...)
	}
	return warnings
}
