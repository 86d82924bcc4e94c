package data

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"path"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/backup/crypt"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/master/data/backups"
	"github.com/dcos-go/dcos/pkg/master/data/coverage"
	"github.com/dcos-go/dcos/pkg/master/data/recovery"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxWould bounds the services and apps that a dry run names.
const maxWould = 200

func (s *server) addClusterBackups(rt *endpoint.Router) {
	const pattern = "cluster-backups"
	rt.Get(pattern, "/cluster", endpoint.ShowOne(s.Server, s.clusterBackupsRow), endpoint.Views[client.ClusterBackups]("Show the backups of the whole cluster, and what they leave out"))
	rt.Put(pattern, "/", s.setClusterBackups, endpoint.Does("Turn the backups of the whole cluster on, or change them", (*client.ClusterBackupSettings)(nil)))
	rt.Post(pattern, "/cluster/snapshot", s.startClusterBackup, endpoint.Does("Back up the whole cluster now", nil))
	rt.Delete(pattern, "/", s.stopClusterBackups, endpoint.Does("Turn the backups of the whole cluster off", nil))
	rt.Get("recovery-key/suggestion", "/cluster", s.suggestKey, endpoint.Shows[client.RecoveryKey]("Draw a random recovery key, without storing it"))
	rt.Put("recovery-key", "/", s.setRecoveryKey, endpoint.Does("Encrypt all further backups with another recovery key", (*client.RecoveryKey)(nil)))
	rt.Get("recovery", "/cluster", endpoint.ShowOne(s.Server, recovery.Describe), endpoint.Views[client.Recovery]("Show the last restore of the whole cluster"))
}

// changeCoverage carries out a change of the plan or the key. Whoever chooses these gets all that the
// cluster has, so the routes need the grant of a rotation of the keys.
func (s *server) changeCoverage(w http.ResponseWriter, r *http.Request, plan func(state.View) ([]state.Command, string, error)) error {
	return s.ChangePlanned(w, r, func(v state.View) (state.Command, []string, error) {
		cmds, words, err := plan(v)
		if err := cmp.Or(v.CheckLevel(state.PutBackupPlan{}), err); err != nil {
			return nil, nil, err
		}
		return state.All{Commands: cmds}, append([]string{words}, consequences(v, s.State.Time(), cmds)...), nil
	})
}

// consequences says what the masters will do to series after commands, if the target works.
func consequences(v state.View, now dcos.Time, cmds []state.Command) (would []string) {
	v, _, _ = v.Try(now, cmds...)
	if old, ok := v.BackupPlan(); ok {
		p := *old
		p.Saved = &dcos.SavedState{Folders: coverage.Folders(v, old)}
		v, _, _ = v.Try(now, state.PutBackupPlan{Plan: p})
	}
	changes, _ := new(coverage.Planner).Compare(v, now, maxWould)
	for _, c := range changes {
		would = append(would, c.Words)
	}
	return would
}

// recoveryKey returns the command that stores a key of a request. It is zero for "".
func (s *server) recoveryKey(text string, use bool) (add state.AddRecoveryKey, err error) {
	if text == "" {
		return add, nil
	}
	keys := s.ClusterKeys()
	if keys == nil {
		return add, fmt.Errorf("%w: this master does not have the cluster's keys yet: try again", dcos.ErrUnavailable)
	}
	add, err = secret.AddRecoveryKey(keys, text, s.Random)
	add.Use = use
	return add, err
}

func (s *server) suggestKey(w http.ResponseWriter, _ *http.Request) error {
	var key crypt.RecoveryKey
	if _, err := io.ReadFull(s.Random, key[:]); err != nil {
		return fmt.Errorf("draw a recovery key: %w", err)
	}
	w.Header().Set("Cache-Control", "no-store")
	api.WriteJSON(w, http.StatusOK, client.RecoveryKey{Key: key.Text()})
	return nil
}

func (s *server) setRecoveryKey(w http.ResponseWriter, r *http.Request) error {
	var in client.RecoveryKey
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	return s.changeCoverage(w, r, func(state.View) ([]state.Command, string, error) {
		key, err := s.recoveryKey(in.Key, true)
		return []state.Command{key}, "encrypt all further backups with a new recovery key; earlier ones stay as they are", err
	})
}

func appIDs(texts []string) (ids []dcos.AppID, _ error) {
	for _, text := range texts {
		id, err := dcos.ParseAppID(text)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

func (s *server) setClusterBackups(w http.ResponseWriter, r *http.Request) error {
	var in client.ClusterBackupSettings
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	settings, err := s.backupSettings(w, r, client.BackupSettings{Target: in.Target, Schedule: in.Schedule, Keep: in.Keep, Rules: in.Rules})
	except, errExcept := appIDs(in.Except)
	include, errInclude := appIDs(in.Include)
	key, errKey := s.recoveryKey(in.RecoveryKey, true)
	if err := cmp.Or(err, errExcept, errInclude, errKey); err != nil {
		return err
	}
	return s.changeCoverage(w, r, func(v state.View) (cmds []state.Command, words string, _ error) {
		now := s.State.Time()
		p, err := coverage.Set(v, now, coverage.Settings{Settings: settings, Except: except, Include: include}, coverage.Suffix(v, now, ""))
		if err := cmp.Or(err, coverage.CheckDirectory(p.Target.URL, s.State.HostPaths, s.SnapshotPaths)); err != nil {
			return nil, "", err
		}
		words = fmt.Sprintf("back up the cluster to %s (schedule: %s) and keep %s", p.Target.URL, cmp.Or(p.Schedule, backups.Never), coverage.PolicyOf(&p).Keeps())
		cmds = append(cmds, state.PutBackupPlan{Plan: p, By: words})
		switch has := v.KeyForBackups().ID; {
		case has == "" && key.ID == "":
			return nil, "", fmt.Errorf("%w: recoveryKey: the cluster has none yet: give one from GET /dcos/v1/recovery-key/suggestion, and keep it", dcos.ErrInvalid)
		case has == "":
			cmds = append(cmds, key)
		case cmp.Or(key.ID, has) != has:
			return nil, "", fmt.Errorf("%w: the cluster has another recovery key already: `dcos backup key new` replaces it", dcos.ErrConflict)
		}
		if p.Target.Secret != "" && slices.ContainsFunc(slices.Collect(v.Teams()), func(t *dcos.Team) bool { return coverage.OwnSecret(v, &p, t) == "" }) {
			api.Warn(w, fmt.Sprintf("a team cannot update or enter services that use the secret %s: give it an access key for its own folder as /TEAM/%s", p.Target.Secret, path.Base(string(p.Target.Secret))))
		}
		return cmds, words, nil
	})
}

func backupPlan(v state.View) (dcos.BackupPlan, error) {
	if p, ok := v.BackupPlan(); ok {
		return *p, nil
	}
	return dcos.BackupPlan{}, fmt.Errorf("%w: the cluster is not being backed up: begin with `dcos backup cluster set --to TARGET`", dcos.ErrNotFound)
}

func (s *server) startClusterBackup(w http.ResponseWriter, r *http.Request) error {
	return s.ChangePlanned(w, r, func(v state.View) (state.Command, []string, error) {
		p, err := backupPlan(v)
		p.Asked, p.AllAsked = max(s.State.Time(), p.Tried+1), s.State.Time()
		return state.PutBackupPlan{Plan: p, By: "back up now"}, []string{"back up the masters' state, and each service and app that has backups"}, err
	})
}

func (s *server) stopClusterBackups(w http.ResponseWriter, r *http.Request) error {
	return s.changeCoverage(w, r, func(v state.View) ([]state.Command, string, error) {
		p, err := backupPlan(v)
		return []state.Command{state.PutBackupPlan{Plan: p, Remove: true, By: "stop"}}, "stop backing up the masters' state, and keep what is in " + p.Target.URL, err
	})
}
