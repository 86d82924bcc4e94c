package masterdir

import (
	"context"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// ChangeKeys replaces the cluster's keys. They are stored before they are used.
func (m *Files) ChangeKeys(change func(*auth.ClusterKeys) (*auth.ClusterKeys, error)) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	next, err := change(m.Keys())
	if err != nil || next == m.Keys() {
		return err
	}
	if err := auth.SaveClusterKeys(m.Dir, next); err != nil {
		return err
	}
	m.held.Store(next)
	return nil
}

// Follow brings the keys to the step of a rotation that the state names.
func (m *Files) Follow(v state.View) error {
	return m.ChangeKeys(func(s *auth.ClusterKeys) (*auth.ClusterKeys, error) { return s.Follow(v.Rotation()) })
}

// TakeOffer stores the keys with which a rotation is to begin.
func (m *Files) TakeOffer(next *auth.ClusterKeys) error {
	return m.ChangeKeys(func(s *auth.ClusterKeys) (*auth.ClusterKeys, error) {
		if s.Has(auth.Fingerprint(next.CA.Cert())) {
			return s, nil
		}
		return s.WithOffer(next)
	})
}

// loginWait is how long logins wait for new keys to be stored. Then they go on with the old ones.
const loginWait = 2 * time.Second

// briefly begins a write unless one is under way, and waits until that has ended or is loginWait old.
func (m *Files) briefly(write func()) {
	ctx, cancel := context.WithTimeout(context.Background(), loginWait)
	defer cancel()
	if m.awaited.CompareAndSwap(nil, new(ctx.Done())) {
		go func() { // ends when the disk answers
			write()
			m.awaited.Store(nil)
			cancel()
		}()
	}
	if over := m.awaited.Load(); over != nil {
		<-*over
	}
}

// LoginKeys returns the keys that check logins. Whoever begins a rotation gets a login under the
// new key, and may use it before this master has followed.
func (m *Files) LoginKeys(v state.View) *auth.ClusterKeys {
	if r := v.Rotation(); r.Step == dcos.KeysTrust && r.Serial > m.Keys().Rotation().Serial {
		m.briefly(func() { _ = m.Follow(v) }) // package keyring reports a failure
	}
	return m.Keys()
}
