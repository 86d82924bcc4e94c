package cosmos

import (
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// release returns the release that a request names. Without a version it is the newest
// one that the cluster's feature level allows, so that installs work during an upgrade.
func (s *server) release(r *request) (*catalog.Package, error) {
	all, v := s.packages(r), s.State.Local(r.http)
	newest, err := all.Get(r.body.PackageName, r.body.PackageVersion)
	if err != nil || r.body.PackageVersion != "" || !service.TooNew(v, newest.Service) {
		return newest, err
	}
	for _, older := range all.Versions(newest.Name) {
		if p, err := all.Get(older.Name, older.Version); err == nil && !service.TooNew(v, p.Service) {
			return p, nil
		}
	}
	return newest, nil // its installation says what it needs
}

// errOtherForm returns the error for options that would turn an installed app into a service.
func errOtherForm(p *catalog.Package, id dcos.AppID) error {
	return fmt.Errorf("%w: %s runs as a single app, and %s can only be set at the installation: install %s again under another id, and move the clients there",
		dcos.ErrInvalid, id, strings.Join(p.ServiceIf, " and "), p.Name)
}

// dropNulls removes the options whose value is null, which returns them to their
// defaults.
func dropNulls(options map[string]any) {
	for name, v := range options {
		if below, ok := v.(map[string]any); ok {
			dropNulls(below)
		} else if v == nil {
			delete(options, name)
		}
	}
}

// isRun reports whether a package is installed as a job under another name than its own.
// A user who names a package does not mean the programs that were run with it.
func isRun(v state.View, p *dcos.Package) bool {
	return string(p.App) != "/"+p.Name && service.IsFinite(v, p.App)
}

// errServiceInstalled returns errInstalled, and for a job how to make room for another.
func errServiceInstalled(v state.View, id dcos.AppID) error {
	p, ok := v.Package(id)
	if !ok || !service.IsFinite(v, id) {
		return errInstalled
	}
	out := *errInstalled
	out.message += fmt.Sprintf(" as the job %s, which is kept after its end for its result and log: `dcos package uninstall %s --app-id %s` removes it, or choose another --app-id",
		id, p.Name, strings.TrimPrefix(string(id), "/"))
	return &out
}
