package state

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestTeamTheLastLocalAdministratorStays(t *testing.T) {
	t.Parallel()
	c, all := newCluster(t), []dcos.Grant{dcos.AllActions.On("/")}
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: 3}})
	ann := PutUser{User: dcos.User{ID: "ann", PasswordHash: "x", Grants: all}}
	c.must(ann)
	c.must(RemoveUser{ID: "ann"}) // as older builds apply it
	c.must(ann)
	for _, early := range []Command{ChangeUser{ID: "ann"}, ChangeUserGroup{}, CreateAccessToken{}, PutSignOn{}, PutUser{User: dcos.User{ID: "k", PublicKey: []byte{1}}}} {
		c.refuse(dcos.ErrConflict, early)
	}
	c.must(RaiseLevel{Level: 4})
	c.must(PutUser{User: dcos.User{ID: "robot", Grants: all}})
	c.refuse(dcos.ErrConflict, ChangeUser{ID: "ann", Revoke: []dcos.Grant{{Path: "/", Actions: []string{"exec"}}}})
	c.refuse(dcos.ErrNotFound, ChangeUserGroup{Name: "admins", Create: true, Add: []string{"ann", "nobody"}})
	c.must(ChangeUserGroup{Name: "admins", Create: true, Grant: all, Add: []string{"ann"}})
	c.must(ChangeUser{ID: "ann", Revoke: all})
	for _, last := range []Command{
		RemoveUser{ID: "ann"},
		ChangeUser{ID: "ann", PublicKey: []byte{1}},
		RemoveUserGroup{Name: "admins"},
		ChangeUserGroup{Name: "admins", Revoke: all},
		ChangeUserGroup{Name: "admins", Remove: []string{"ann"}},
	} {
		c.refuse(dcos.ErrConflict, last)
	}
	c.must(ChangeUser{ID: "ann", Grant: all})
	c.must(RemoveUserGroup{Name: "admins"})
	if left := reread(t, c.s.View()).View().UserGroupMembers(); len(left) > 0 {
		t.Errorf("the next group of that name would have the members %v", left)
	}
}
