package api

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

// A check of admission gets the whole view, and commands that contain no others.
type check func(r *http.Request, v state.View, cmds ...state.Command) error

// Admit is the one way in for writes: it returns the first reason for which the request's
// principal may not have commands applied. Propose calls it; a handler does so only to refuse
// early, or for a dry run.
func (s State) Admit(r *http.Request, v state.View, cmds ...state.Command) error {
	cmds, v = state.Effects(cmds...), v.Whole()
	for _, c := range []check{
		MayChange, // first, so that no other error tells about what the principal may not see
		mayInstall,
		s.mayDefine,
		s.mayGoBack,
		s.runnable,
	} {
		if err := c(r, v, cmds...); err != nil {
			return err
		}
	}
	return nil
}

// mayDefine checks all that definitions need, whether they are new or brought back.
func (s State) mayDefine(r *http.Request, v state.View, cmds ...state.Command) error {
	return cmp.Or(s.allowsAll(cmds), mayListen(r, v, cmds...), MayJoin(r, v, cmds...))
}

// mayGoBack checks the earlier definitions to which commands lead without containing them, as if
// the request's principal wrote them now.
func (s State) mayGoBack(r *http.Request, v state.View, cmds ...state.Command) error {
	for _, c := range cmds {
		if a, how := earlier(v, c); a != nil {
			if err := s.mayDefine(r, v, state.PutApp{App: *a}); err != nil {
				return fmt.Errorf("%s: %w", how, err)
			}
		}
	}
	return nil
}

// allows checks the configuration of this master, which applies to every principal.
func (s State) allows(a *dcos.App) error {
	return cmp.Or(app.HostPaths(a, s.HostPaths), app.CheckPrivileges(a, s.Privileges))
}

func (s State) allowsAll(cmds []state.Command) (err error) {
	for _, c := range cmds {
		if put, ok := c.(state.PutApp); ok {
			err = cmp.Or(err, s.allows(&put.App))
		} else if w := workOf(c); w != nil {
			err = cmp.Or(err, app.InWork(s.allows(&w.Task)))
		}
	}
	return err
}

// mayInstall returns an error if commands install a package where the principal may not run apps: the
// options of most packages name an image or a command.
func mayInstall(r *http.Request, _ state.View, cmds ...state.Command) (err error) {
	for _, c := range cmds {
		if put, ok := c.(state.PutPackage); ok {
			err = cmp.Or(err, auth.Allow(PrincipalOf(r.Context()), auth.Permission{Path: auth.AppsPath, Action: auth.ActionWrite}.On(put.Package.App)))
		}
	}
	return err
}
