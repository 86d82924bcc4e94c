package auth

import (
	"encoding/hex"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// retireLag covers the time that masters take to learn that the old keys are retired.
const retireLag = 10 * time.Second

// GangKey returns the secret that the members of one attempt of a run share. Every master derives
// the same one, also while a rotation goes on: the new keys serve only attempts that were placed
// after the old ones were retired.
func (s *ClusterKeys) GangKey(run dcos.RunID, attempt uint32, placed dcos.Time) ([]byte, error) {
	if s == nil {
		return nil, fmt.Errorf("%w: this master does not have the cluster's keys yet: try again", dcos.ErrUnavailable)
	}
	all, r := s.generations(), &s.past.rotation
	if len(all) > 1 && (r.Retired == 0 || placed <= r.Retired.Add(retireLag)) {
		all = all[:len(all)-1]
	}
	key, err := all[len(all)-1].ca.derive(fmt.Sprintf("dcos gang key 1 %s %d", run, attempt), 32)
	return hex.AppendEncode(nil, key), err
}
