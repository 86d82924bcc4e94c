package state

import (
	"slices"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// ImageUses tells what needs the cluster's own images.
type ImageUses struct {
	users   map[dcos.ImageName][]dcos.AppID // names have a tag or a digest, not both
	indexes map[dcos.ImageName]*dcos.StoredImage
	spared  dcos.Time
}

// afterRestore is how long restored masters remove neither images nor blobs. Definitions that were
// lost may need them, and a newer snapshot may turn up.
const afterRestore = 7 * 24 * time.Hour

// ImagesSpared returns the time before which nothing is collected, or 0.
func (v View) ImagesSpared() dcos.Time {
	if c, _ := v.ImageCopies(); c.Restored != 0 {
		return c.RestoredAt.Add(afterRestore)
	}
	return 0
}

// ImageUses reads every definition that runs or could run again, whoever may see it.
func (v View) ImageUses() ImageUses {
	u := ImageUses{map[dcos.ImageName][]dcos.AppID{}, map[dcos.ImageName]*dcos.StoredImage{}, v.ImagesSpared()}
	v = v.Whole()
	for i := range v.Images() {
		for _, digest := range i.Children {
			u.indexes[dcos.ImageName{Repository: i.Repository, Digest: digest}] = i
		}
	}
	v.t.versions.Scan(func(a *dcos.App) bool { u.add(v, a); return true })
	for j := range v.Jobs() {
		u.add(v, &j.Work.Task)
	}
	releases := map[Target]int{}
	for _, d := range v.GroupDeployments() {
		for a := range v.GroupActions(d.ID, 0) {
			if releases[a.Target] >= maxVersions { // no rollback goes that far
				continue
			} else if d.State == GroupSucceeded && a.Changes() {
				releases[a.Target]++
			}
			u.add(v, a.Put.Task())
			u.add(v, a.Before.Task())
		}
	}
	for s := range v.AllSeries() {
		u.add(v, s.App)
	}
	for r := range restoreRows.in(v.t).All() {
		u.add(v, &r.App)
	}
	return u
}

// Task returns what the tasks of an app or a job run, or nil for other definitions.
func (d Definition) Task() *dcos.App {
	if d.Job != nil {
		return &d.Job.Work.Task
	}
	return d.App
}

func (u ImageUses) add(v View, a *dcos.App) {
	for _, image := range a.Images() {
		n, own := dcos.OwnImage(*image.Name)
		if !own {
			n = dcos.BundledName(*image.Name)
		}
		if n.Digest == "" { // a restart looks the tag up again
			u.users[n] = append(u.users[n], a.ID)
			if row, ok := v.App(a.ID); ok {
				n.Digest = dcos.PinnedDigest(row.Pins, a, image.Container)
			}
		}
		if n.Tag = ""; n.Digest != "" {
			u.users[n] = append(u.users[n], a.ID)
		}
	}
}

// Users returns the apps and jobs that need an image, sorted.
func (u ImageUses) Users(i *dcos.StoredImage) []dcos.AppID {
	all := slices.Clone(u.users[i.Name()])
	for _, tag := range i.Tags {
		all = append(all, u.users[dcos.ImageName{Repository: i.Repository, Tag: tag}]...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// IndexOf returns an index that lists an image, or nil.
func (u ImageUses) IndexOf(i *dcos.StoredImage) *dcos.StoredImage { return u.indexes[i.Name()] }

// Expiry returns when an image is collected, or 0 while it has a tag of a user's or is needed.
func (u ImageUses) Expiry(i *dcos.StoredImage) dcos.Time {
	if slices.ContainsFunc(i.Tags, func(tag string) bool { return !dcos.IsSourceTag(tag) }) || len(u.Users(i)) > 0 || u.IndexOf(i) != nil {
		return 0
	}
	return max(max(i.PushedAt, i.UntaggedAt).Add(KeepUntagged), u.spared)
}

// ExpiredImages returns what CollectImages would remove.
func (v View) ExpiredImages(now dcos.Time) (all []*dcos.StoredImage) {
	uses := v.ImageUses()
	for i := range v.Images() {
		if at := uses.Expiry(i); at != 0 && at <= now {
			all = append(all, i)
		}
	}
	return all
}
