package state

import (
	"fmt"
	"iter"
	"reflect"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableAudit holds the changes that users made.
const TableAudit Table = 11

var auditRows = plain[AuditRow]{table: TableAudit, name: "audit"}

var auditObject = object{rows: auditRows.kind()}

// AuditRow is a change made through an API.
type AuditRow struct {
	Index     dcos.Index `cbor:"1,keyasint"`
	Time      dcos.Time  `cbor:"2,keyasint"`
	Principal string     `cbor:"3,keyasint"`
	Act       string     `cbor:"4,keyasint"` // name of the command
	Subject   string     `cbor:"5,keyasint"` // what the command changed
}

// Audit yields the kept rows, oldest first.
func (v View) Audit() iter.Seq[*AuditRow] { return auditRows.in(v.t).All() }

// maxAudit is the number of rows kept.
const maxAudit = 10_000

// recordAudit adds a command to the audit if a user gave it.
func (x *txn) recordAudit(c Command) {
	if x.principal == "" {
		return
	}
	if _, isAll := c.(All); isAll {
		return // its commands are recorded one by one
	}
	kind, subject := byType[reflect.TypeOf(c)], ""
	if kind.subject != nil {
		subject = kind.subject(c)
	}
	x.addAudit(x.principal, kind.name, subject)
}

// auditOwn adds a decision that the cluster has made in the place of a user.
func (x *txn) auditOwn(act, subject string) {
	if x.principal == "" {
		x.addAudit("dcos", act, subject)
	}
}

func (x *txn) addAudit(principal, act, subject string) {
	key := fmt.Sprintf("%016x.%08x", uint64(x.t.index), x.audited)
	x.audited++
	auditRows.putAt(x, key, &AuditRow{Index: x.t.index, Time: x.t.time, Principal: principal, Act: act, Subject: subject})
	if auditRows.in(x.t).Len() > maxAudit {
		oldest, _, _ := auditRows.in(x.t).Min()
		auditRows.remove(x, oldest)
	}
}

// summarizeTasks names the first task and the number of the others.
func summarizeTasks(ids []dcos.TaskID) string {
	switch len(ids) {
	case 0:
		return ""
	case 1:
		return string(ids[0])
	}
	return fmt.Sprintf("%s and %d more", ids[0], len(ids)-1)
}
