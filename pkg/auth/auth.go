// Package auth authenticates people, programs and machines, and decides what
// they may do.
//
// It owns the cluster's certificate authority, join tokens and their exchange
// for a certificate, passwords, bearer tokens, principals, and the rule that
// allows or denies an action. Nothing is allowed without a grant, secrets are
// compared in constant time and never printed, and every decoder of untrusted
// bytes has a limit. The core is pure: time, randomness and state are
// arguments. Files, sockets and caches are in the files named shell. The
// package knows no routes or requests of any API.
package auth

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Kind is the kind of a principal.
type Kind uint8

// Kinds of principals.
const (
	KindUser   Kind = iota + 1 // a person or program, authenticated by a token
	KindNode                   // a machine of the cluster, authenticated by its certificate
	KindSystem                 // this process itself
)

// Principal is an authenticated user, machine or process.
type Principal struct {
	ID   string
	Kind Kind
	// Grants are a user's own and those of the user's groups, cut to the scope of Token.
	Grants []dcos.Grant
	// Token is the id of the access token that stands for the user, if one does. Such a principal
	// must get nothing for its ID alone.
	Token string
}

// System returns the principal of the process itself, which may do everything.
func System() Principal {
	return Principal{ID: "system", Kind: KindSystem, Grants: []dcos.Grant{{Path: "/", Actions: []string{ActionFull}}}}
}

// UserPrincipal returns the principal of a user with the current grants of the user and the
// user's groups. It must not be used for somebody who came with an access token.
func UserPrincipal(users Users, u *dcos.User) Principal {
	grants := slices.Clip(u.Grants)
	for _, name := range u.AllGroups() {
		if g, ok := users.UserGroup(name); ok && len(grants) == 0 {
			grants = slices.Clip(g.Grants)
		} else if ok {
			grants = append(grants, g.Grants...)
		}
	}
	return Principal{ID: u.ID, Kind: KindUser, Grants: grants}
}

// Actions of grants and permissions. ActionFull in a grant covers every action. No
// permission requires it.
const (
	ActionRead  = "read"
	ActionWrite = "write"
	ActionExec  = "exec" // run programs next to tasks and write to the input of both
	ActionFull  = "full"
)

// Permission is what a request requires: an action on a path like
// "/apps".
type Permission struct {
	Path   string
	Action string
}

// String returns the form used in messages.
func (p Permission) String() string { return p.Action + " on " + p.Path }

// Allow returns nil if one of the principal's grants covers the needed
// permission: the grant's path is the needed path or a parent of it, and the
// grant contains the action or "full". Otherwise it returns dcos.ErrDenied,
// also for malformed permissions, or dcos.ErrUnauthenticated if there is no
// principal.
func Allow(p Principal, need Permission) error {
	if p.ID == "" {
		return fmt.Errorf("%w: %s requires a login: run `dcos auth login`", dcos.ErrUnauthenticated, need)
	}
	want, ok := segments(need.Path)
	if ok && (need.Action == ActionRead || need.Action == ActionWrite || need.Action == ActionExec) {
		for _, g := range p.Grants {
			if covers(g, want, need.Action) {
				return nil
			}
		}
	}
	return fmt.Errorf("%w: %s has no grant for %s; ask an administrator for it", dcos.ErrDenied, p.ID, need)
}

func covers(g dcos.Grant, want []string, action string) bool {
	have, ok := segments(g.Path)
	if !ok || len(have) > len(want) {
		return false
	}
	for i := range have {
		if have[i] != want[i] {
			return false
		}
	}
	for _, a := range g.Actions {
		if a == action || a == ActionFull {
			return true
		}
	}
	return false
}

// segments splits an absolute path. It rejects paths that could be read in two
// ways: those with empty, "." or ".." segments or without a leading slash.
func segments(path string) ([]string, bool) {
	rest, ok := strings.CutPrefix(path, "/")
	if !ok {
		return nil, false
	}
	if rest == "" {
		return nil, true
	}
	parts := strings.Split(rest, "/")
	for _, s := range parts {
		if s == "" || s == "." || s == ".." || strings.ContainsFunc(s, control) {
			return nil, false
		}
	}
	return parts, true
}

func control(r rune) bool { return r < ' ' || r == 0x7f }

// maxGrants bounds the grants of one user.
const maxGrants = dcos.MaxGrants

// CheckGrants returns dcos.ErrInvalid if grants are malformed.
func CheckGrants(gs []dcos.Grant) error {
	if len(gs) > maxGrants {
		return fmt.Errorf("%w: %d grants, at most %d", dcos.ErrInvalid, len(gs), maxGrants)
	}
	for _, g := range gs {
		if _, ok := segments(g.Path); !ok || len(g.Path) > 512 {
			return fmt.Errorf("%w: grant on %.80q: expected an absolute path like /apps without empty or dot segments", dcos.ErrInvalid, g.Path)
		}
		if len(g.Actions) == 0 {
			return fmt.Errorf("%w: grant on %s has no action: expected read, write, exec or full", dcos.ErrInvalid, g.Path)
		}
		for _, a := range g.Actions {
			if a != ActionRead && a != ActionWrite && a != ActionExec && a != ActionFull {
				return fmt.Errorf("%w: grant on %s: action %.40q is not read, write, exec or full", dcos.ErrInvalid, g.Path, a)
			}
		}
	}
	return nil
}
