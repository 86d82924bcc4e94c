package rekey

import (
	"io"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/access/secret"
	"github.com/dcos-go/dcos/pkg/state"
)

// Transfer returns the commands that bring a state under other keys in one step, which only works
// while no machine uses the old ones.
func Transfer(v state.View, from, to *auth.ClusterKeys, random io.Reader) ([]state.Command, error) {
	var all state.ResealWithCopies
	for _, old := range v.Resealable() {
		plain, err := from.Open(purposeOf(old), old.Bytes)
		if err != nil {
			continue // as in a rotation: not all values of a service are sealed
		}
		sealed, err := to.Seal(purposeOf(old), plain, random)
		if err != nil {
			return nil, err
		}
		all.Values = append(all.Values, state.Reseal{Old: old, New: sealed})
	}
	cmds := []state.Command{all}
	for s := range v.KeptSecrets() {
		id, isCA := strings.CutSuffix(string(s.ID), "."+dcos.OwnAuthority)
		have, err := secret.Stored(v, from, s.ID)
		if !isCA || err != nil || !from.WasServiceAuthority(dcos.AppID(id), string(have)) {
			continue
		}
		want, err := to.ServiceAuthority(dcos.AppID(id))
		if err != nil {
			return nil, err
		}
		set, err := secret.Set(to, s.ID, []byte(want), random)
		if err != nil {
			return nil, err
		}
		cmds = append(cmds, set)
	}
	return cmds, nil
}
