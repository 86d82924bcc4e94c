package state

import (
	"fmt"
	"iter"
	"maps"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

// stockLevel is the feature level from which teams have shares of stocks and of histories.
const stockLevel = 5

// sharedApps is the number of apps of which teams have shares. It does not limit others.
const sharedApps = 100_000

// ErrShare means that a team has all that it may have of a Stock. It wraps dcos.ErrExhausted.
var ErrShare = fmt.Errorf("%w", dcos.ErrExhausted)

// Stock is something of which a cluster has a fixed amount, and which members of teams can take.
//
// One half is kept in equal parts for each team and for the work outside teams. Beyond its part,
// a team gets half of what the others leave, so that a team which is created later finds room too.
type Stock struct {
	What  string // follows a number
	Cure  string // how a team makes room
	Total int
	// Bound is at least what is in use. While it is small, Held is not read.
	Bound int
	// Held yields the ids that hold some of it, with the amounts.
	Held iter.Seq2[dcos.AppID, int]
}

// holder returns the team for which an id counts, or nil. Its group itself counts too.
func (t *tables) holder(id dcos.AppID) *dcos.Team { return View{t}.TeamOf(id + "/") }

// FirstTeamOf returns the name of the team for which a user's requests count, or "".
func (v View) FirstTeamOf(user string) string {
	if u, ok := v.User(user); ok && teamRows.in(v.t).Len() > 0 {
		for _, name := range u.AllGroups() {
			if _, ok := v.Team(name); ok {
				return name
			}
		}
	}
	return ""
}

func (t *tables) hasShares() bool { return t.level() >= stockLevel && teamRows.in(t).Len() > 0 }

// CheckShare returns ErrShare if an id lies in a team that may not take so much more of a stock.
func (v View) CheckShare(s Stock, id dcos.AppID, more int) error {
	if more <= 0 || s.Bound+more <= s.Total/4 || !v.t.hasShares() { // no share ends within the first quarter
		return nil
	}
	team := v.t.holder(id)
	if team == nil {
		return nil
	}
	held := map[*dcos.Team]int{}
	for id, n := range s.Held {
		held[v.t.holder(id)] += n
	}
	parties := teamRows.in(v.t).Len() + 1
	part := s.Total / 2 / parties
	left := s.Total - parties*part
	for other, n := range held {
		if other != team {
			left -= max(0, n-part)
		}
	}
	if most := part + (max(0, left)+1)/2; held[team]+more > most {
		return fmt.Errorf("%w: %s: team %s would have %d %s, and its share is %d: %s", ErrShare, id, team.Name, held[team]+more, s.What, most, s.Cure)
	}
	return nil
}

// holdings returns a Stock.Held for rows.
func holdings[T any](rows iter.Seq[T], of func(T) (dcos.AppID, int)) iter.Seq2[dcos.AppID, int] {
	return func(yield func(dcos.AppID, int) bool) {
		rows(func(row T) bool { return yield(of(row)) })
	}
}

// rowStock returns the stock of a table with a limit.
func rowStock[T any](rows *table[T], total int, what, cure string, of func(*T) dcos.AppID) Stock {
	return Stock{what, cure, total, rows.Len(), holdings(rows.All(), func(row *T) (dcos.AppID, int) { return of(row), 1 })}
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}

// checkShares returns ErrShare if a command would add a row that its team may not have. It is for
// the commands that never run as a part of another one.
func (x *txn) checkShares(c Command) error {
	if !x.t.hasShares() {
		return nil
	}
	v := View{x.t}
	switch c := c.(type) {
	case PutBackups:
		s := rowStock(backupRows.in(x.t), maxSeries, "series of backups", "remove old ones with `dcos backup forget`", func(s *dcos.BackupSeries) dcos.AppID { return s.Of })
		return v.CheckShare(s, c.Series.Of, oneIf(c.Series.Revision == 0))
	case SetGroupRightsize:
		rows := groupRightsizeRows.in(x.t)
		_, has := rows.Get(string(c.Group))
		s := rowStock(rows, maxGroups, "groups with a setting for right-sizing", "remove some", func(g *GroupRightsize) dcos.AppID { return g.Group })
		return v.CheckShare(s, c.Group, oneIf(!has && c.Rightsize.Stored() != dcos.RightsizeUnset))
	case MoveVolumes:
		s := Stock{"moves of volumes under way", "wait for one of them", maxVolumeMoves, maxVolumeMoves, nil}
		s.Held = holdings(v.VolumeMoves(), func(m *VolumeMove) (dcos.AppID, int) { return m.App, oneIf(!m.Ended()) })
		return v.CheckShare(s, v.appAt(c.Home), oneIf(x.principal != "")) // a drain is not the team's act
	case RecordSource:
		return x.t.shareOfOrigins(&c)
	}
	return nil
}

func (t *tables) shareOfOrigins(c *RecordSource) error {
	s := rowStock(originRows.in(t), maxOrigins, "things that apply has made", "remove some, and apply their source again", func(m *Made) dcos.AppID { return m.Target.ID })
	more := map[*dcos.Team]int{}
	for _, made := range c.Made {
		_, known := View{t}.MadeBy(made)
		more[t.holder(made.ID)] += oneIf(!known)
	}
	for _, m := range c.Gone {
		more[t.holder(m.Target.ID)]--
	}
	for team := range (View{t}).Teams() {
		if err := (View{t}).CheckShare(s, team.Group(), more[team]); err != nil {
			return err
		}
	}
	return nil
}

// shareOfSecrets checks a secret's new row, with which all secrets have size bytes.
func (t *tables) shareOfSecrets(row *dcos.Secret, size int) error {
	const cure = "make room with `dcos secret remove --purge`"
	v, id, more := View{t}, dcos.AppID(row.ID), sealedBytes(row)
	old, exists := v.KeptSecret(row.ID)
	if exists {
		more -= sealedBytes(old)
	}
	s := rowStock(secretRows.in(t), dcos.MaxSecrets, "secrets, removed ones included", cure, func(s *dcos.Secret) dcos.AppID { return dcos.AppID(s.ID) })
	if err := v.CheckShare(s, id, oneIf(!exists)); err != nil {
		return err
	}
	held := holdings(v.KeptSecrets(), func(s *dcos.Secret) (dcos.AppID, int) { return dcos.AppID(s.ID), sealedBytes(s) })
	return v.CheckShare(Stock{"bytes of secrets, earlier values included", cure, dcos.MaxAllSecretBytes, size, held}, id, more)
}

func (t *tables) shareOfGroups(id dcos.AppID) error {
	_, exists := View{t}.Group(id)
	return View{t}.CheckShare(rowStock(groupRows.in(t), maxGroups, "groups", "remove some", func(g *Group) dcos.AppID { return g.ID }), id, oneIf(!exists))
}

func (t *tables) shareOfRuns(id dcos.AppID) error {
	return View{t}.CheckShare(Stock{"runs that are queued or running", "wait for some to end, or use an array", t.mostRuns(), t.jobs.active.Len(), t.jobs.activeOf.Scan}, id, 1)
}

// chargedTo returns the id for which a deployment counts: the first that it does not only wait
// for. Its group may be the root, even if a member has started it.
func (t *tables) chargedTo(d *GroupDeployment) dcos.AppID {
	if d.Group == RootGroup {
		for a := range (View{t}).GroupActions(d.ID, 0) {
			if a.Verb != VerbAwait {
				return a.Target.ID
			}
		}
	}
	return d.Group
}

// shareOfDeployments checks a plan that ends its rivals, while so many deployments run.
func (t *tables) shareOfDeployments(c *StartGroupDeployment, rivals []*GroupDeployment, running int) error {
	id, more := c.Group, oneIf(len(c.Actions) > 0)
	for i := 0; i < len(c.Actions) && id == RootGroup; i++ {
		if a := &c.Actions[i]; a.Verb != VerbAwait {
			id = a.Target.ID
		}
	}
	for _, r := range rivals {
		more -= oneIf(t.holder(t.chargedTo(r)) == t.holder(id))
	}
	held := holdings(groupDeploymentRows.in(t).All(), func(d *GroupDeployment) (dcos.AppID, int) { return t.chargedTo(d), oneIf(d.State == GroupRunning) })
	return View{t}.CheckShare(Stock{"group deployments under way", "wait for one, or stop one of `dcos marathon deployment list`", maxRunningGroups, running, held}, id, more)
}

// sharesOfApp checks what a definition takes beyond its row, which may be nil.
func (t *tables) sharesOfApp(a *dcos.App, row *AppRow) error {
	if !t.hasShares() {
		return nil
	}
	old := &dcos.App{}
	if row != nil {
		old = row.App
	}
	_, blocks := overlayRoom(t.cluster.OverlayPrefix())
	for _, k := range []struct {
		Stock
		of func(*dcos.App) int
	}{
		{Stock{"service ports", "remove apps or ports", lastServicePort - firstServicePort + 1, t.servicePorts.Len() + t.claims.Len(), nil}, countServicePorts},
		{Stock{"virtual IPs", "remove some", vipCapacity(t.cluster.VIPPrefix()), t.vips.users.Len(), nil}, countVIPs},
		{Stock{"instances on the overlay", "scale down", blocks * (dcos.BlockSize - resting), t.overlay.asked, nil}, countAddresses},
		{Stock{"apps", "remove some", sharedApps, t.apps.Len(), nil}, func(a *dcos.App) int { return oneIf(a.ID != "") }},
	} {
		k.Held = holdings(t.apps.All(), func(r *AppRow) (dcos.AppID, int) { return r.App.ID, k.of(r.App) })
		if err := (View{t}).CheckShare(k.Stock, a.ID, k.of(a)-k.of(old)); err != nil {
			return err
		}
	}
	return t.shareOfVolumes(a, old)
}

// shareOfVolumes counts for each app the volumes that it has or asks for, whichever are more.
func (t *tables) shareOfVolumes(a, old *dcos.App) error {
	asked := func(a *dcos.App) int { return int(a.Instances) * len(a.Persistent()) }
	if asked(a) <= asked(old) || t.holder(a.ID) == nil {
		return nil
	}
	v, held := View{t}, map[dcos.AppID]int{}
	for vol := range v.Volumes() {
		held[v.appAt(vol.Reservation)]++
	}
	for row := range t.apps.All() {
		held[row.App.ID] = max(held[row.App.ID], asked(row.App))
	}
	s := Stock{"volumes", "scale down, or destroy some of `dcos volume list`", maxVolumes, maxVolumes, maps.All(held)}
	return v.CheckShare(s, a.ID, asked(a)-held[a.ID])
}

// countServicePorts counts the ports that an app keeps from being assigned to others.
func countServicePorts(a *dcos.App) (n int) {
	ports := map[uint16]bool{}
	for _, p := range a.Ports {
		ports[p.Port] = true
	}
	for _, r := range traffic.Routes(a) {
		ports[r.Listen] = true
	}
	for port := range ports {
		n += oneIf(MayAssignPort(port))
	}
	return n
}

func countVIPs(a *dcos.App) int {
	names := map[string]bool{}
	for _, vip := range traffic.VIPs(a) {
		names[vip.Name] = true
	}
	return len(names)
}

func countAddresses(a *dcos.App) int { return oneIf(a.Overlay != "") * int(a.Instances) }
