package state

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableRecoveryKeys holds the keys of backups, TableBackupPlan the plan for the whole cluster's.
const (
	TableRecoveryKeys Table = 57
	TableBackupPlan   Table = 58
)

const (
	planKey         = "plan"
	maxRecoveryKeys = 1000
)

var (
	recoveryKeyRows = plain[dcos.RecoveryKey]{table: TableRecoveryKeys, name: "recovery-keys", key: func(k *dcos.RecoveryKey) string { return k.ID }}
	backupPlanRows  = plain[dcos.BackupPlan]{table: TableBackupPlan, name: "backup-plan", key: func(*dcos.BackupPlan) string { return planKey }}
)

var recoveryKeyObject = object{
	rows: recoveryKeyRows.kind(),
	commands: []*command{
		define(700, "add-recovery-key", (*txn).addRecoveryKey, func(c AddRecoveryKey) string { return c.ID }).since(5),
	},
}

var backupPlanObject = object{
	rows: backupPlanRows.kind(),
	commands: []*command{
		define(701, "plan-backups", (*txn).putBackupPlan, func(c PutBackupPlan) string { return c.By }).since(5),
	},
}

// AddRecoveryKey stores a key, unless it is known. With Use, new backups are made with it.
type AddRecoveryKey struct {
	ID     string `cbor:"1,keyasint"`
	Sealed []byte `cbor:"2,keyasint"`
	Use    bool   `cbor:"3,keyasint,omitempty"`
}

// PutBackupPlan replaces or removes the plan if it still has that revision, which is 0 for none.
type PutBackupPlan struct {
	Plan   dcos.BackupPlan `cbor:"1,keyasint"`
	Remove bool            `cbor:"2,keyasint,omitempty"`
	// By is what an operator did, for the audit.
	By string `cbor:"3,keyasint,omitempty"`
}

func (AddRecoveryKey) isCommand() {}
func (PutBackupPlan) isCommand()  {}

// RecoveryKey returns a key of backups.
func (v View) RecoveryKey(id string) (*dcos.RecoveryKey, bool) {
	return recoveryKeyRows.in(v.t).Get(id)
}

// KeyForBackups returns the key for new backups. It is zero if they are not encrypted.
func (v View) KeyForBackups() dcos.RecoveryKey {
	for k := range recoveryKeyRows.in(v.t).All() {
		if k.Since != 0 {
			return *k
		}
	}
	return dcos.RecoveryKey{}
}

// BackupPlan returns the plan for the whole cluster's backups.
func (v View) BackupPlan() (*dcos.BackupPlan, bool) { return backupPlanRows.in(v.t).Get(planKey) }

func (x *txn) addRecoveryKey(c AddRecoveryKey) error {
	v, k := View{x.t}, dcos.RecoveryKey{ID: c.ID, Sealed: c.Sealed}
	switch old, known := v.RecoveryKey(c.ID); {
	case c.ID == "" || len(c.Sealed) == 0:
		return fmt.Errorf("%w: a recovery key needs an id and a value", dcos.ErrInvalid)
	case known && (!c.Use || old.Since != 0):
		return nil
	case !known && !c.Use && recoveryKeyRows.in(x.t).Len() >= maxRecoveryKeys:
		return fmt.Errorf("%w: the cluster keeps %d recovery keys, which is the most", dcos.ErrExhausted, maxRecoveryKeys)
	}
	if c.Use {
		if old := v.KeyForBackups(); old.ID != "" {
			old.Since = 0
			recoveryKeyRows.put(x, &old)
		}
		if old, ok := v.BackupPlan(); ok { // the state gets a new folder
			p := *old
			p.Revision, p.Saved, p.Tried = x.t.index, nil, 0
			backupPlanRows.put(x, &p)
		}
		k.Since = max(x.t.time, 1)
	}
	recoveryKeyRows.put(x, &k)
	return nil
}

func (x *txn) putBackupPlan(c PutBackupPlan) error {
	p := c.Plan
	switch old, ok := (View{x.t}).BackupPlan(); {
	case ok && old.Revision != p.Revision, !ok && p.Revision != 0:
		return fmt.Errorf("%w: the backups of the cluster have changed meanwhile: try again", dcos.ErrConflict)
	case c.Remove:
		return backupPlanRows.removeOrFail(x, planKey, "backups of the cluster")
	case p.Keep == 0 || p.Target.URL == "" || p.Random == "":
		return fmt.Errorf("%w: the backups of the cluster need a target, a name, and a number to keep", dcos.ErrInvalid)
	}
	p.Revision = x.t.index
	backupPlanRows.put(x, &p)
	return nil
}
