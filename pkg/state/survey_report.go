package state

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const (
	// unknownOwner stands for the app of a found volume whose id names none. Such a volume has no
	// path, so no definition can ask for it.
	unknownOwner dcos.AppID = "/unknown-owner"
	// unusedCopy is the epoch of a found copy whose disk names none. Its source has at least its data,
	// so it counts only without that.
	unusedCopy dcos.Epoch = 1
	// forgotten begins the name of an instance that only disks remember. A new one may get its id.
	forgotten = "?"
)

// ReportSurvey takes in what is on a node's disks. Volumes that the state lacks become homes again,
// and of two homes of one instance the one that was used last counts. It destroys nothing.
type ReportSurvey struct {
	Node dcos.NodeID `cbor:"1,keyasint"`
	// Asked is an index from before the node was asked.
	Asked     dcos.Index     `cbor:"2,keyasint"`
	Inventory dcos.Inventory `cbor:"3,keyasint"`
}

func (ReportSurvey) isCommand() {}

// surveying applies one ReportSurvey.
type surveying struct {
	*txn
	node  *dcos.Node
	apps  map[dcos.AppID]bool // with findings
	again bool                // the node must be asked once more
	last  bool                // no other is awaited
}

func (x *txn) reportSurvey(c ReportSurvey) error {
	n, err := x.memberNode(c.Node)
	if err != nil || n.Survey == dcos.Surveyed {
		return err
	}
	s, v := surveying{txn: x, node: n, apps: map[dcos.AppID]bool{}, again: c.Inventory.Partial}, View{x.t}
	onDisk := map[dcos.VolumeID]dcos.DiskVolume{}
	var unknown []dcos.DiskVolume
	for _, d := range c.Inventory.Volumes {
		switch vol, known := v.Volume(d.ID); {
		case max(uint64(d.Epoch), d.Sealed) >= uint64(v.Restored()): // these masters have made it so
		case !known:
			unknown = append(unknown, d)
		case vol.Node == n.ID && vol.Dropped && d.Epoch > max(vol.Epoch, dcos.Epoch(d.Sealed)): // the order was about older data
			_ = x.volumesGone(VolumesGone{Node: n.ID, Volumes: []dcos.VolumeID{d.ID}}) // it refuses nothing
			unknown = append(unknown, d)
		case vol.Node == n.ID:
			onDisk[d.ID] = d
			s.confirm(s.regrow(vol, d), d)
		}
	}
	s.adoptAll(unknown)
	for _, id := range c.Inventory.Gone {
		switch vol, ok := v.Volume(id); {
		case !ok || vol.Node != n.ID:
		case vol.Task != "" || vol.Epoch > dcos.Epoch(c.Asked): // its task makes it, or fails
			s.again = true
		default:
			s.note(vol, dcos.VolumeMissing, vol.Epoch)
		}
	}
	for _, m := range slices.Collect(v.VolumeMoves()) {
		if !m.Ended() && m.To == n.ID && m.Doubt == CopyAhead && !c.Inventory.Partial {
			s.settleMove(*m, onDisk)
		}
	}
	switch {
	case !s.again:
		x.setSurvey(n, dcos.Surveyed)
	case c.Inventory.Partial:
		x.setSurvey(n, dcos.SurveyOpen)
	}
	s.settle()
	return nil
}

// stopAwaiting lets instances start without the answer of a silent node that an operator has given up.
func (x *txn) stopAwaiting(n *dcos.Node) {
	if Awaited(n) {
		x.setSurvey(n, dcos.SurveyOpen)
		x.settleWithoutAnswer()
	}
}

// settleWithoutAnswer decides what has waited for the last answer, if that will not come.
func (x *txn) settleWithoutAnswer() { (&surveying{txn: x, apps: map[dcos.AppID]bool{}}).settle() }

// settle decides about the apps with findings, and after the last answer about all that miss volumes.
func (s *surveying) settle() {
	v := View{s.t}
	if s.last = v.MayHaveNewer("", nil) == nil; s.last {
		for vol := range v.Volumes() {
			if vol.Finding == dcos.VolumeMissing {
				r, _ := v.Reservation(vol.Reservation) // every volume has one
				s.apps[r.App] = true
			}
		}
	}
	for _, app := range slices.Sorted(maps.Keys(s.apps)) {
		s.settleHomes(app)
	}
}

// note records a finding about a volume of an app's home.
func (s *surveying) note(old *dcos.Volume, f dcos.Finding, epoch dcos.Epoch) {
	r, _ := s.t.reservations.Get(string(old.Reservation)) // every volume has one
	vol := *old
	if vol.Finding, vol.Epoch = f, epoch; r.App != "" && r.Role != "" && vol != *old {
		s.apps[r.App] = true
		s.setVolume(old, &vol)
	}
}

// regrow returns a volume with the size to which it has grown since the snapshot.
func (s *surveying) regrow(old *dcos.Volume, d dcos.DiskVolume) *dcos.Volume {
	home, _ := s.t.reservations.Get(string(old.Reservation)) // every volume has one
	vol, r := *old, *home
	vol.Size = d.Size
	r.Resources.Disk += vol.Allocated() - old.Allocated()
	if d.Size <= old.Capacity() || old.Task != "" || r.App == "" || (View{s.t}).Moving(r.ID) != nil || cmp.Or(vol.Check(), r.Check()) != nil {
		return old
	}
	s.setReservation(home, &r)
	s.setVolume(old, &vol)
	s.t.updateOvercommitted(r.Node)
	return &vol
}

// confirm takes in a volume that is where the state expects it.
func (s *surveying) confirm(vol *dcos.Volume, d dcos.DiskVolume) {
	switch {
	case vol.Task != "":
		s.again = s.again || d.Epoch > vol.Epoch // that task has long ended, as the state will hear
		if d.Sent {
			s.note(vol, dcos.VolumeSent, vol.Epoch)
		}
	default:
		s.note(vol, vol.Finding&dcos.VolumeFound|sentOf(d), max(vol.Epoch, d.Epoch))
	}
}

func sentOf(d dcos.DiskVolume) dcos.Finding {
	if d.Sent {
		return dcos.VolumeSent
	}
	return dcos.VolumeAsKnown
}

// adoptAll makes a home of the volumes that one task had last. If the disk does not tell two
// tasks apart, each volume gets its own: a guess could mix the data of two instances.
func (s *surveying) adoptAll(unknown []dcos.DiskVolume) {
	groups, seen, mixed := map[string][]dcos.DiskVolume{}, map[[2]string]bool{}, map[string]bool{}
	for _, d := range unknown {
		app, path := ownerOf(d.ID)
		if d.Epoch == 0 && d.Sealed == 0 && app != unknownOwner { // an unfinished copy
			continue
		}
		key := fmt.Sprintln(app, d.Epoch, d.Sealed, d.Instance)
		mixed[key] = mixed[key] || seen[[2]string{key, path}]
		groups[key], seen[[2]string{key, path}] = append(groups[key], d), true
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		size := len(groups[key])
		if mixed[key] {
			size = 1
		}
		for home := range slices.Chunk(groups[key], size) {
			s.adopt(home)
		}
	}
}

func ownerOf(id dcos.VolumeID) (_ dcos.AppID, path string) {
	if app, path, ok := id.Origin(); ok && app != dcos.FrameworksPath {
		return app, path
	}
	return unknownOwner, ""
}

// placeAmongHomes returns the instance of a found home, and the time by which it is ordered. That of a
// forgotten instance comes after the homes that were known.
func (v View) placeAmongHomes(r *dcos.Reservation, d dcos.DiskVolume) (instance string, freedAt dcos.Time) {
	freedAt = min(cmp.Or(d.FreedAt, v.Time()), v.Time())
	if home, ok := v.Home(r.App); ok { // the pod of a service has one instance, under whatever id
		return home.Instance, v.Time()
	}
	homes := v.Homes(r.App)
	if v.t.level() >= 5 && d.Instance != "" && slices.ContainsFunc(homes, func(h Home) bool { return h.Instance == d.Instance && !h.stray() }) {
		return d.Instance, v.Time() // even if that instance has since used another home
	}
	for _, h := range homes {
		switch {
		case h.stray():
		case d.Instance != "" && (h.Instance == d.Instance || h.User == d.Instance && h.Epoch < d.Epoch):
			return h.Instance, v.Time()
		default:
			freedAt = 0
		}
	}
	return forgotten + strings.TrimPrefix(cmp.Or(d.Instance, string(r.ID)), forgotten), freedAt
}

// adopt makes a home that reserves only disk space, whatever the limits: the data is there already.
func (s *surveying) adopt(found []dcos.DiskVolume) {
	v := View{s.t}
	app, _ := ownerOf(found[0].ID)
	r := &dcos.Reservation{ID: dcos.NewReservationID(app, dcos.TaskID(found[0].ID)), Node: s.node.ID, Role: dcos.DefaultRole, App: app, CreatedAt: s.t.time}
	if row, ok := v.App(app); ok {
		r.Role = row.App.EffectiveRole()
	}
	var freedAt dcos.Time
	r.Instance, freedAt = v.placeAmongHomes(r, found[0])
	for other := range v.ReservationsOf(app) {
		if other.Instance == r.Instance {
			r.CreatedAt = min(r.CreatedAt, other.CreatedAt)
		}
	}
	var volumes []*dcos.Volume
	for _, d := range found {
		vol := &dcos.Volume{ID: d.ID, Reservation: r.ID, Size: d.Size, Node: r.Node, Disk: d.Disk, Epoch: max(d.Epoch, unusedCopy), CreatedAt: s.t.time, FreedAt: freedAt, Finding: dcos.VolumeFound | sentOf(d)}
		_, vol.Path = ownerOf(d.ID)
		if _, twice := v.Volume(d.ID); twice || vol.Check() != nil || len(d.Disk) > dcos.MaxName {
			return
		}
		_ = s.t.takeDisk(r.Node, vol) // it lies there, with or without room
		r.Resources.Disk += vol.Allocated()
		volumes = append(volumes, vol)
	}
	if _, twice := v.Reservation(r.ID); twice || r.Check() != nil || s.t.volumes.Len() >= maxVolumes {
		return
	}
	s.setReservation(nil, r)
	for _, vol := range volumes {
		s.setVolume(nil, vol)
	}
	s.t.updateOvercommitted(r.Node)
	s.apps[app] = true
}

// settleMove ends the doubt about a move to the node. Complete copies become a home beside the source.
func (s *surveying) settleMove(m VolumeMove, onDisk map[dcos.VolumeID]dcos.DiskVolume) {
	v := View{s.t}
	from, hasFrom := v.Reservation(m.Home)
	to, hasTo := v.Reservation(m.Copy)
	m.Doubt, m.ChangedAt = SourceUnseen, s.t.time // until the leader's next look
	m.Round = max(m.Round+1, uint64(s.t.index))   // what the leader has concluded before this answer is void
	if hasFrom && hasTo && !slices.ContainsFunc(m.Copies, func(id dcos.VolumeID) bool { return onDisk[id].Sealed == 0 }) {
		next := *to
		next.Role, next.CreatedAt = from.Role, from.CreatedAt
		s.setReservation(to, &next)
		for _, old := range slices.Collect(v.VolumesOf(to.ID)) {
			vol := *old
			vol.CopyOf, vol.Epoch, vol.FreedAt, vol.Finding = "", max(onDisk[vol.ID].Epoch, unusedCopy), s.t.time, dcos.VolumeFound|sentOf(onDisk[vol.ID])
			s.setVolume(old, &vol)
		}
		m.Phase, m.Doubt, s.apps[m.App] = VolumesMoved, NoDoubt, true
		m.Why = "the restored masters have found it done; the side that was used last counts"
	}
	volumeMoveRows.put(s.txn, &m)
}

// settleHomes lets the found homes of an app take over from those that are missing or older.
func (s *surveying) settleHomes(app dcos.AppID) {
	v := View{s.t}
	for _, r := range slices.Collect(v.ReservationsOf(app)) {
		r, _ = v.Reservation(r.ID) // it may have got another instance
		old := v.HomeIn(r)
		heir := v.heirOf(&old, s.last)
		if heir == nil {
			continue
		}
		if !old.allMissing() || v.Moving(r.ID) != nil {
			s.leave(&old, v.HomeIn(heir))
			continue
		}
		if heir.Instance != r.Instance {
			s.standIn(v.HomeIn(heir), old.freedAt)
		}
		for _, vol := range old.Volumes {
			s.setVolume(vol, nil)
		}
		s.setReservation(r, nil)
	}
}

// standIn gives the home of a forgotten instance the turn of a missing one. It keeps a name of its own:
// the missing data may yet turn up, and then neither may hide the other.
func (s *surveying) standIn(heir Home, freedAt dcos.Time) {
	all, name := slices.Collect(View{s.t}.ReservationsOf(heir.App)), heir.MadeFor()
	if slices.ContainsFunc(all, func(r *dcos.Reservation) bool { return r.Instance == name }) {
		name = string(heir.ID)
	}
	for _, old := range all { // with those that it has left behind
		if r := *old; r.Instance == heir.Instance {
			r.Instance = name
			s.setReservation(old, &r)
		}
	}
	for _, old := range heir.Volumes {
		vol := *old
		vol.FreedAt = max(vol.FreedAt, freedAt)
		s.setVolume(old, &vol)
	}
}

// leave ends the use of a home that has an heir. Its task is not awaited, since its node may be dead:
// it had ended or was given up before the heir was made.
func (s *surveying) leave(old *Home, heir Home) {
	for _, vol := range old.Volumes {
		if vol.Finding == dcos.VolumeSent || vol.Finding == dcos.VolumeAsKnown && heir.Has(dcos.VolumeFound) {
			s.note(vol, dcos.VolumeFound|vol.Finding, vol.Epoch)
		}
	}
	for _, vol := range old.Volumes {
		if k, ok := s.task(vol.Task); ok && k.Live() {
			s.lose(k, dcos.ReasonAgentLost, "the restored masters have found newer volumes of it")
		}
	}
}

func (h *Home) allMissing() bool {
	return !slices.ContainsFunc(h.Volumes, func(vol *dcos.Volume) bool { return vol.Finding != dcos.VolumeMissing })
}

// superseded reports whether a survey has found newer volumes of a home's instance. A task
// must not get that home: its epoch would make the older data count as the newest.
func (v View) superseded(r *dcos.Reservation) bool {
	if v.Restored() == 0 {
		return false
	}
	h := v.HomeIn(r)
	return h.Has(dcos.VolumeFound) && v.heirOf(&h, false) != nil
}

// heirOf returns the home that has taken the place of another, or nil: a later one of the same
// instance. A missing one also yields to its copy, and with strangers to any later one that was
// found and is nobody's.
func (v View) heirOf(old *Home, strangers bool) (heir *dcos.Reservation) {
	if len(old.Volumes) == 0 {
		return nil
	}
	missing := old.allMissing()
	for r := range v.ReservationsOf(old.App) {
		same := r.Instance == old.Instance && r.Instance != ""
		if !same && (!missing || !strangers || !strings.HasPrefix(r.Instance, forgotten)) {
			continue
		}
		switch h := v.HomeIn(r); {
		case h.Has(dcos.VolumeMissing), len(h.Volumes) == 0:
		case h.Epoch <= old.Epoch && (!missing || h.Epoch != unusedCopy && (!same || h.Epoch < old.Epoch)):
		case same:
			return r
		case h.Has(dcos.VolumeFound):
			heir = r
		}
	}
	return heir
}
