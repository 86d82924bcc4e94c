package api

import (
	"cmp"
	"fmt"
	"net/http"
	"path"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/isolation"
	"github.com/dcos-go/dcos/pkg/state"
)

// MayReachBackups returns an error unless the request's principal may have tasks use the place of
// a series. That takes the data out of tasks or into others, which is what exec allows.
func (s State) MayReachBackups(r *http.Request, v state.View, p dcos.BackupPlace) error {
	who, exec := PrincipalOf(r.Context()), auth.Permission{Path: auth.AppsPath, Action: auth.ActionExec}
	if !hasAllApps(who, auth.ActionWrite) { // isolation asks for exec on the id
		if err := (warden{who, v.Whole()}).allow("the backup", isolation.HostPath(p.HostPath())); err != nil {
			return err
		}
	} else if err := auth.Allow(who, exec); err != nil {
		return fmt.Errorf("backups hold the data of tasks: %w", err)
	}
	if dir := p.HostPath(); dir != "" && !dcos.PathWithin(dir, s.HostPaths) {
		return fmt.Errorf("%w: tasks may not use the host path %s; operators allow paths with host_paths in the configuration of masters and agents", dcos.ErrInvalid, dir)
	}
	return mayUseKey(r, &p)
}

// ownBackups reports whether a need is that for the directory which the cluster's backups have given to
// a team of the principal's.
func (g warden) ownBackups(n isolation.Need) bool {
	p, ok := g.view.BackupPlan()
	if !ok || !path.IsAbs(p.Target.URL) {
		return false
	}
	for team := range g.view.Teams() {
		if n.Path == dcos.WallPaths+p.FolderFor(team) {
			return g.moveData("/"+dcos.AppID(team.Name)) == nil
		}
	}
	return false
}

func mayUseKey(r *http.Request, p *dcos.BackupPlace) error {
	if p == nil || p.Secret == "" {
		return nil
	}
	if err := auth.AllowSecret(PrincipalOf(r.Context()), p.Secret, auth.ActionExec); err != nil {
		return fmt.Errorf("the backups use the secret %s: %w", p.Secret, err)
	}
	return nil
}

// mayKeepKeys checks the access keys that a new configuration of a service, which may be nil, takes
// over from the present one: its commands can read them.
func mayKeepKeys(r *http.Request, v state.View, next *dcos.ServiceConfig) (err error) {
	if next == nil {
		return nil
	}
	s, ok := v.Service(next.Service)
	if !ok {
		return nil
	}
	cfg, _ := v.ServiceConfig(s.ID, s.Target) // the state keeps it
	if cfg.Restore != nil {
		err = mayUseKey(r, &cfg.Restore.Place)
	}
	return cmp.Or(err, mayUseKey(r, cfg.Backup))
}
