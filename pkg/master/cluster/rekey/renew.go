package rekey

import (
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

// A turn stops resealing at either limit.
const (
	maxCommands = 200
	maxBytes    = 128 << 10
)

func purposeOf(s state.SealedValue) string {
	switch s.Table {
	case state.TableSecrets:
		return auth.ForSecret(dcos.SecretID(s.Key))
	case state.TableRecoveryKeys:
		return auth.ForSecret(dcos.RecoverySecret)
	case state.TableReceivers:
		return auth.ForAlerts
	case state.TableRepositories:
		return auth.ForRepositories
	case state.TableServiceConfigs:
		return auth.ForServices
	case state.TableFrameworkTasks:
		return auth.ForSecret(dcos.InlineSecret)
	default:
		return auth.ForCertificates
	}
}

func (t *turn) reseal() {
	var all state.ResealWithCopies
	size := 0
	for _, old := range t.v.Resealable() {
		sealed, err := t.keys.Reseal(purposeOf(old), old.Bytes, t.random)
		if err != nil {
			t.wait(KindCluster, "", "a stored value", "cannot be sealed: "+err.Error())
			return
		}
		if sealed == nil {
			continue
		}
		all.Values = append(all.Values, state.Reseal{Old: old, New: sealed})
		if size += len(sealed); size >= maxBytes || len(t.Commands)+len(all.Values) >= maxCommands {
			break
		}
	}
	if size == 0 {
		return
	}
	t.wait(KindCluster, "", "stored values", "are being sealed with the new key")
	if t.v.CheckLevel(all) == nil {
		t.Commands = append(t.Commands, all)
		return
	}
	for _, one := range all.Values {
		t.Commands = append(t.Commands, one)
	}
}

// services brings the CAs of the row to services and to their apps, and waits until they use them.
func (t *turn) services() {
	users := t.v.SecretUsers()
	for s := range t.v.KeptSecrets() { // those of uninstalled services too, which may come back
		if id, ok := strings.CutSuffix(string(s.ID), "."+dcos.OwnAuthority); ok {
			if why := t.authority(dcos.AppID(id), s, users[s.ID]); why != "" {
				t.wait(KindService, id, "", why)
			}
		}
	}
	for s := range t.v.Services() {
		for _, why := range []string{t.scraper(s), t.instances(s)} {
			if why != "" {
				t.wait(KindService, string(s.ID), "", why)
			}
		}
	}
}

// authority updates the secret with a service's CAs, unless a user has put something else there.
// Like the next two, it returns what is left to wait for.
func (t *turn) authority(id dcos.AppID, s *dcos.Secret, users []state.SecretUser) string {
	have, err := secret.Stored(t.v, t.keys, s.ID)
	if err != nil {
		return ""
	}
	want, err := t.keys.ServiceAuthority(id)
	if err != nil {
		return "has no CA: " + err.Error()
	}
	if string(have) != want {
		if !t.keys.WasServiceAuthority(id, string(have)) {
			return ""
		}
		if set, err := secret.Set(t.keys, s.ID, []byte(want), t.random); err == nil && len(t.Commands) < maxCommands {
			set.Mode = state.PutUpdate
			t.Commands = append(t.Commands, set)
		}
		return "gets a new value for " + string(s.ID)
	}
	for _, u := range users {
		if u.Kind != state.UserApp && u.Kind != state.UserPod {
			continue
		}
		if slices.Contains(u.App.RestartingSecrets(), s.ID) && len(t.v.StaleTasks(u.App.ID, s)) > 0 {
			return "has the client " + u.ID + ", which has not restarted with the new " + string(s.ID)
		}
	}
	return ""
}

// scraper updates a service that knows the cluster's CA.
func (t *turn) scraper(s *dcos.Service) string {
	have, knows := s.Values[service.ValueCA]
	if !knows || have == t.keys.CA.PEM() {
		return ""
	}
	cfg, _ := t.v.ServiceConfig(s.ID, s.Target) // the state keeps it
	cmd, err := service.Configure(t.v, s.ID, *cfg, nil)
	if err != nil {
		return "cannot be given the cluster's new CA: " + err.Error()
	}
	if update, ok := cmd.(state.PutService); ok && len(t.Commands) == 0 { // configurations are large
		update.Service.Values = maps.Clone(update.Service.Values)
		update.Service.Values[service.ValueCA] = t.keys.CA.PEM()
		t.Commands = append(t.Commands, update)
	}
	return "gets the cluster's new CA"
}

func (t *turn) instances(s *dcos.Service) string {
	c := s.Certificates
	if c == nil {
		return ""
	}
	// Software that watches its files confirms nothing. It gets time, and its node must be in touch.
	if c.InUseTrust < t.r.Services || t.now.Sub(c.Issued).Abs() < settle {
		return "is loading new certificates"
	}
	for row := range t.v.Members(s.ID) {
		for k := range t.v.TasksOf(row.App.ID) {
			if n, ok := t.v.Node(k.Node); ok && k.Live() && n.State != dcos.NodeActive {
				return "has an instance on " + n.Hostname + ", which does not answer"
			}
		}
	}
	return ""
}
