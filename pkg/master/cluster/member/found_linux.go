package member

import (
	"context"
	"crypto/rand"
	"encoding/base32"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/datadir"
	"github.com/dcos-go/dcos/pkg/peer/join"
	"github.com/dcos-go/dcos/pkg/state"
)

// adminAccount is the first user of a new cluster. Its password stays in a file
// of mode 0600 on the first master until somebody removes that file.
type adminAccount struct{ name, password string }

// initCluster proposes the first rows of a new cluster: the cluster, this
// master and the first admin. The admin's password is on disk before the state
// has its hash, so that a crash cannot leave a cluster that nobody can log in
// to.
func (m *Member) initCluster(ctx context.Context) error {
	chosen, err := join.ClusterSecret(m.Config)
	if err != nil {
		return err
	}
	admin, err := m.adminFile(chosen)
	if err != nil {
		return err
	}
	salt := make([]byte, 16)
	rand.Read(salt)
	hash := auth.HashPassword(admin.password, salt)
	own := m.Row()
	own.Voter = true
	first := []state.Command{
		state.InitCluster{Info: dcos.ClusterInfo{ID: m.Files.Cluster(), Name: m.Config.Cluster, Level: config.FeatureLevel}},
		state.PutMaster{Master: own},
		state.PutUser{User: dcos.User{ID: admin.name, PasswordHash: hash, Grants: []dcos.Grant{{Path: "/", Actions: []string{auth.ActionFull}}}}, Create: true},
	}
	if chosen != nil {
		for _, role := range []dcos.Role{dcos.RoleMaster, dcos.RoleAgent} {
			_, row, err := chosen.Token(role)
			if err != nil {
				return err
			}
			first = append(first, state.PutToken{Token: row})
		}
	}
	if err = m.Propose(ctx, first...); err != nil {
		return fmt.Errorf("initialize the cluster's state: %w", err)
	}
	m.Log.Info("cluster created", "cluster", m.Files.Cluster(), "admin", admin.name, "password_file", m.adminPath())
	return nil
}

func (m *Member) adminPath() string {
	if m.Config.AdminFile != "" {
		return m.Config.AdminFile
	}
	return filepath.Join(m.Config.DataDir, "admin")
}

// adminFile reads the first admin's name and password. If there is no file, it
// creates one with the password that follows from a cluster secret, or a random one.
func (m *Member) adminFile(chosen *auth.ClusterSecret) (adminAccount, error) {
	if lines := datadir.Words(m.adminPath()); len(lines) == 2 {
		return adminAccount{lines[0], lines[1]}, nil
	}
	var b [15]byte
	rand.Read(b[:])
	a := adminAccount{dcos.FirstAdmin, strings.ToLower(base32.StdEncoding.EncodeToString(b[:]))}
	if chosen != nil {
		a.password = chosen.AdminPassword()
	}
	return a, datadir.Write(m.adminPath(), []byte(a.name+"\n"+a.password+"\n"))
}

// UpdateAdminFile writes the password of a new cluster secret into the first admin's file, if there is one.
func (m *Member) UpdateAdminFile(v state.View) error {
	logins := v.Rotation().Secret
	if u, ok := v.User(dcos.FirstAdmin); !ok || logins == nil || u.PasswordHash != logins.AdminHash {
		return nil
	}
	password, err := m.Files.Keys().Open(auth.ForFirstAdmin, logins.Admin)
	if lines := datadir.Words(m.adminPath()); err != nil || len(lines) != 2 || lines[0] != dcos.FirstAdmin || lines[1] == string(password) {
		return err
	}
	return datadir.Write(m.adminPath(), fmt.Appendf(nil, "%s\n%s\n", dcos.FirstAdmin, password))
}
