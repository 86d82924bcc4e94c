package backups

import (
	"cmp"
	"encoding/pem"
	"fmt"
	"path"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
	"github.com/dcos-go/dcos/pkg/state"
)

const (
	defaultSchedule = "0 3 * * *"
	defaultKeep     = 7
	maxKeep         = 1000
	maxCA           = 16 << 10 // bytes
	maxHook         = 4096     // bytes
	// Never is the schedule of backups that are only made on demand.
	Never = "never"
)

var (
	validBucket   = lazy.Regexp(`^s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/\w[\w.=-]*)*$`)
	validEndpoint = lazy.Regexp(`^(https?://([\w.-]+|\[[0-9a-fA-F:]+\])(:\d{1,5})?(/[\w.-]+)*/?)?$`)
	validRegion   = lazy.Regexp(`^[\w-]{0,64}$`)
)

// CheckPlace returns an error unless a service or app can use a place. It repeats no address, in
// case it holds a password.
func CheckPlace(v state.View, p dcos.BackupPlace, user dcos.AppID) error {
	var rule string
	switch ca, _ := pem.Decode([]byte(p.CA)); {
	case p.URL == "":
		rule = "none is set yet: give one with --to"
	case len(p.URL)+len(p.Endpoint) > 700:
		rule = "its address is too long"
	case path.IsAbs(p.URL) && p != dcos.BackupPlace{URL: p.URL, Within: p.Within, Key: p.Key}:
		rule = "a directory has no endpoint, region, ca or secret"
	case path.IsAbs(p.URL) && p.URL != "/" && path.Clean(p.URL) == p.URL && !strings.ContainsAny(p.URL, "\x00\n"):
		return nil
	case !validBucket().MatchString(p.URL):
		rule = "expected s3://BUCKET/FOLDER, or an absolute path without . and .."
	case !validEndpoint().MatchString(p.Endpoint):
		rule = "expected an endpoint like https://s3.example.com:9000, without a login"
	case !validRegion().MatchString(p.Region):
		rule = "expected a region like eu-central-1"
	case p.CA != "" && (ca == nil || ca.Type != "CERTIFICATE" || len(p.CA) > maxCA || strings.Contains(p.CA, "PRIVATE KEY")):
		rule = "expected a ca of certificates in PEM, up to 16 KiB and without a key"
	case p.Secret == "":
		rule = "S3 needs a secret with the lines AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..."
	default:
		return checkSecret(v, p.Secret, user)
	}
	return fmt.Errorf("%w: the place of the backups: %s", dcos.ErrInvalid, rule)
}

func checkSecret(v state.View, id dcos.SecretID, user dcos.AppID) error {
	if id == "" {
		return nil
	}
	if _, ok := v.Secret(id); !ok {
		return fmt.Errorf("%w: the secret %s with the access key does not exist: set it with `dcos secret set %[2]s`", dcos.ErrInvalid, id)
	}
	return id.CheckOpenTo(user)
}

// Within returns the narrowest of the allowed host paths, other than the root, that holds a target.
func Within(target string, allowed []string) (found string) {
	for _, dir := range allowed {
		if dir = path.Clean(dir); len(dir) > max(len(found), 1) && dcos.PathWithin(target, []string{dir}) {
			found = dir
		}
	}
	return found
}

// describe records in a series what it is of, as that is now.
func describe(v state.View, s *dcos.BackupSeries) error {
	if row, ok := v.Service(s.Of); ok {
		s.Origin, s.Package = uint64(row.CreatedAt), &dcos.Package{App: s.Of}
		if p, ok := v.Package(s.Of); ok {
			s.Package.Name, s.Package.Version, s.Package.Options = p.Name, p.Version, p.Options
		}
		return nil
	}
	_, restoring := v.VolumeRestore(s.Of)
	switch row, ok := v.App(s.Of); {
	case !ok || row.Deleting:
		return fmt.Errorf("%w: there is no service or app %s", dcos.ErrNotFound, s.Of)
	case restoring:
		return fmt.Errorf("%w: %s is being restored: wait for that", dcos.ErrConflict, s.Of)
	case row.App.Managed() || !row.App.Resident():
		return fmt.Errorf("%w: %s has nothing of its own to back up: name a service, or an app with persistent volumes", dcos.ErrInvalid, s.Of)
	default:
		s.Origin, s.App = uint64(row.Incarnation), row.App
	}
	return nil
}

// setHooks changes the commands around the backups of a series.
func setHooks(s *dcos.BackupSeries, want Settings) error {
	h := valueOf(s.Hooks)
	h.Before, h.After = *cmp.Or(want.Before, &h.Before), *cmp.Or(want.After, &h.After)
	switch s.Hooks = unlessZero(h); {
	case s.Hooks != nil && s.App == nil:
		return fmt.Errorf("%w: %s is a service, whose package says how it is saved: leave out before and after", dcos.ErrInvalid, s.Of)
	case max(len(h.Before), len(h.After)) > maxHook || strings.Contains(h.Before+h.After, "\x00"):
		return fmt.Errorf("%w: before and after: expected shell commands of up to %d bytes, without NUL", dcos.ErrInvalid, maxHook)
	}
	return nil
}

// Set returns the series that backs up a service or app as wanted: the one that it has had in that
// target, or a new one, whose id ends in random. A backup is due at once unless the target is
// known to work.
func Set(v state.View, now dcos.Time, of dcos.AppID, want Settings, random string) (dcos.BackupSeries, error) {
	before := cmp.Or(v.ActiveSeries(of), &dcos.BackupSeries{Schedule: defaultSchedule, Keep: defaultKeep})
	to, was := want.Target, before.Target
	if to.URL = cmp.Or(to.URL, was.URL); to.URL == was.URL {
		was.Within, was.Key = cmp.Or(to.Within, was.Within), cmp.Or(to.Key, was.Key)
		to = was.With(to)
	}
	if v.TeamOf(of) != nil {
		to.Within = "" // it may hold the directories of others
	}
	s := dcos.BackupSeries{ID: fmt.Sprintf("%.100s-%s", strings.ReplaceAll(string(of[1:]), "/", "_"), random), Of: of, Schedule: before.Schedule, Keep: before.Keep, Rules: before.Rules, Hooks: before.Hooks}
	for old := range v.AllSeries() {
		if old.Stopped && old.BegunAt < v.Recovery().At { // the folder is the lost cluster's
			continue
		}
		if old.Of == of && old.Target.URL == to.URL && old.Target.Endpoint == to.Endpoint && old.Target.Key == to.Key && v.HasOrigin(old) && checkSameData(v, old) == nil {
			s = *old
		}
	}
	p, err := PolicyOf(&s).With(want, now)
	if err := cmp.Or(describe(v, &s), CheckPlace(v, to, of), err, setHooks(&s, want)); err != nil {
		return s, err
	}
	s.Schedule, s.Keep, s.Rules = p.Schedule, p.Keep, p.Rules
	trials := Trials(&s)
	trials.NoStart = !*cmp.Or(want.TrialStart, new(!trials.NoStart && !Trials(before).NoStart))
	s.Trials = unlessZero(trials)
	switch {
	case s.Target != to || s.Stopped || s.Problem != "":
		s.Due = now
	case s.Due == 0 || s.Due > now:
		s.Due = next(s.Schedule, now)
	}
	s.Target, s.Stopped = to, false
	return s, nil
}

// Choose returns the backup of a service or app that has a name, or else the newest. With a point
// in time, it must have been complete by then.
func Choose(v state.View, of dcos.AppID, name string, at dcos.Time) (in *dcos.BackupSeries, found dcos.Backup, _ error) {
	for s := range v.AllSeries() {
		for _, b := range s.Backups {
			if s.Of == of && cmp.Or(name, b.Name) == b.Name && (at == 0 || b.At <= at) && b.At > found.At {
				in, found = s, b
			}
		}
	}
	if in == nil {
		in, found = unlisted(v, of, name, at)
	}
	switch {
	case in == nil:
		what := strings.TrimSpace(fmt.Sprintf("backup %.64s", name))
		if at != 0 {
			what += " that was complete by " + at.String()
		}
		return nil, found, fmt.Errorf("%w: %s has no %s: see `dcos backup list %[2]s`", dcos.ErrNotFound, of, what)
	case at != 0 && found.Alone && in.App == nil:
		return nil, found, fmt.Errorf("%w: the logs after backup %s are no longer kept: restore it by its name alone, or take a later time", dcos.ErrNotFound, found.Name)
	case in.Attempt != nil && (!in.Attempt.Keeps(found.Name) || at != 0 && found.Name < in.Attempt.Oldest):
		return nil, found, fmt.Errorf("%w: backup %s is about to make room for a new one: take a later one, or save it with `dcos backup stop %s`", dcos.ErrConflict, found.Name, of)
	}
	return in, found, nil
}

// Began returns the time in the name of a backup, or 0.
func Began(name string) dcos.Time {
	began, err := time.Parse(nameLayout, name)
	if err != nil {
		return 0
	}
	return dcos.TimeOf(began)
}

// CheckName returns an error unless a text can be the name of a backup that began by a time, or 0.
func CheckName(name string, by dcos.Time) error {
	switch began := Began(name); {
	case began == 0:
		return fmt.Errorf("%w: got %.64q, expected the name of a backup such as 20260131T030000Z: `dcos backup check` lists them", dcos.ErrInvalid, name)
	case by != 0 && began > by:
		return fmt.Errorf("%w: backup %s is from after %s: take an earlier one", dcos.ErrInvalid, name, by)
	}
	return nil
}
