package state

import (
	"fmt"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableTeams holds the teams.
const TableTeams Table = 81

var teamRows = plain[dcos.Team]{table: TableTeams, name: "teams", key: func(t *dcos.Team) string { return t.Name }}

var teamObject = object{
	rows: teamRows.kind(),
	commands: []*command{
		define(520, "create-team", keepingAdmin((*txn).createTeam), func(c CreateTeam) string { return c.Users.Name }).since(4),
		define(521, "remove-team", keepingAdmin((*txn).removeTeam), func(c RemoveTeam) string { return c.Name }).since(4),
	},
}

// CreateTeam makes a team with its group, role, quota and group of users, or nothing. It takes
// over a group and a role that exist.
type CreateTeam struct {
	// Users has the team's name, grants and members.
	Users ChangeUserGroup `cbor:"1,keyasint"`
	Quota dcos.Quota      `cbor:"2,keyasint"`
	Force bool            `cbor:"3,keyasint,omitempty"` // as in PutQuota
}

// RemoveTeam removes a team and its group of users. Its group, its role and all in them stay.
type RemoveTeam struct {
	Name string `cbor:"1,keyasint"`
}

func (CreateTeam) isCommand() {}
func (RemoveTeam) isCommand() {}

// Team returns a team.
func (v View) Team(name string) (*dcos.Team, bool) { return teamRows.in(v.t).Get(name) }

// Teams yields the teams in the order of their names.
func (v View) Teams() iter.Seq[*dcos.Team] { return teamRows.in(v.t).All() }

// TeamOf returns the team in whose group an id lies, or nil.
func (v View) TeamOf(id dcos.AppID) *dcos.Team {
	t, _ := v.Team(string(dcos.GroupRole(id)))
	return t
}

// TeamUsers returns a team's group of users.
func (v View) TeamUsers(t *dcos.Team) *dcos.UserGroup {
	if g, ok := v.UserGroup(t.Name); ok {
		return g
	}
	return &dcos.UserGroup{Name: t.Name}
}

func (x *txn) createTeam(c CreateTeam) error {
	v, team := View{x.t}, &dcos.Team{Name: c.Users.Name, CreatedAt: x.t.time}
	if err := dcos.CheckTeamName(team.Name); err != nil {
		return err
	}
	if _, exists := v.Team(team.Name); exists {
		return fmt.Errorf("%w: team %s exists already: change it with `dcos team update`", dcos.ErrConflict, team.Name)
	}
	group, role := &Group{ID: team.Group(), EnforceRole: true}, PutRole{Role: dcos.RoleID(team.Name)}
	if old, ok := v.Group(group.ID); ok {
		group.Dependencies = old.Dependencies
	}
	if old, ok := v.Role(role.Role); ok {
		role.Weight = old.Weight
	}
	if err := x.putGroup(group); err != nil {
		return err
	}
	if err := x.putRole(role); err != nil {
		return err
	}
	if err := x.putQuota(PutQuota{Role: role.Role, Quota: c.Quota, Force: c.Force}); err != nil {
		return err
	}
	teamRows.put(x, team)
	c.Users.Create, c.Users.Team = true, true
	return x.changeUserGroup(c.Users)
}

func (x *txn) removeTeam(c RemoveTeam) error {
	v := View{x.t}
	team, ok := v.Team(c.Name)
	if !ok {
		return fmt.Errorf("%w: team %.80s", dcos.ErrNotFound, c.Name)
	}
	for _, d := range v.GroupDeployments() {
		if d.State != GroupRunning {
			continue
		}
		for a := range v.GroupActions(d.ID, 0) {
			if a.Put.Service != nil && a.Target.ID.Within(team.Group()) { // it would be installed outside the walls
				return fmt.Errorf("%w: deployment %s installs a service for team %s: wait for its end, or cancel it", dcos.ErrConflict, d.ID, c.Name)
			}
		}
	}
	teamRows.remove(x, c.Name)
	return x.removeUserGroup(RemoveUserGroup{Name: c.Name, Team: true})
}
