package registry

import (
	"fmt"
	"math"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/images"
)

// maxTeamImages leaves most of the cluster's number to other teams.
const maxTeamImages = 2000

// teamOf returns the team for which a repository counts, or "".
func (c *call) teamOf(repository string) string {
	team, _, _ := strings.Cut(repository, "/")
	if _, ok := c.v.Team(team); !ok || (dcos.ImageName{Repository: repository}).Bundled() {
		return ""
	}
	return team
}

// room returns how many more bytes the repository's team may store, and the error for more than
// that. The blob with the given digest counts as not stored.
func (c *call) room(digest string) (left int64, full error) {
	team := c.teamOf(c.name.Repository)
	role, ok := c.v.Role(dcos.RoleID(team))
	if !ok || role.Quota.Limit.Disk == nil {
		return math.MaxInt64 - 1, nil
	}
	blobs, unfinished := c.blobsOf(team)
	delete(blobs, digest)
	left = int64(role.Quota.Limit.Disk.Float()*(1<<20)) - unfinished
	for digest := range blobs {
		if b, err := c.Copies.Own.Open(digest); err == nil {
			left -= b.Size
			_ = b.Close() // it was not even read
		}
	}
	return left, fmt.Errorf("%w: the images of the team %s would exceed its quota of %s MiB of disk: ask an operator for more, or remove images by their digests; what was pushed in the last hour counts either way",
		dcos.ErrDenied, team, role.Quota.Limit.Disk)
}

// blobsOf returns the blobs that are kept for a team, and the bytes of its uploads that wait.
func (c *call) blobsOf(team string) (blobs map[string]bool, unfinished int64) {
	own := func(repository string) bool { return c.teamOf(repository) == team }
	blobs = map[string]bool{}
	for i := range c.State.Feed.View().Images() {
		if own(i.Repository) {
			blobs[i.Digest] = true
			for _, digest := range i.Blobs {
				blobs[digest] = true
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for l, at := range c.fresh {
		if own(l.Repository) && c.State.Time().Sub(at) <= images.Grace {
			blobs[l.Digest] = true
		}
	}
	for _, u := range c.uploads {
		if own(u.repository) {
			unfinished += u.Size
		}
	}
	return blobs, unfinished
}

// mayAdd returns an error if a new manifest is too much for the repository's team.
func (c *call) mayAdd(digest string, size int) error {
	team, count := c.teamOf(c.name.Repository), 0
	if _, known := c.v.Image(dcos.ImageName{Repository: c.name.Repository, Digest: digest}); known || team == "" {
		return nil
	}
	for i := range c.v.Images() {
		if c.teamOf(i.Repository) == team {
			count++
		}
	}
	if count >= maxTeamImages {
		return fmt.Errorf("%w: the team %s has %d images, which is the most: remove some by their digests", dcos.ErrDenied, team, count)
	} else if left, full := c.room(digest); int64(size) > left {
		return full
	}
	return nil
}
