package state

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// The tables of alerts.
const (
	TableReceivers  Table = 87
	TableAlertBooks Table = 88
	TableSilences   Table = 89
)

const (
	maxReceivers = 1000
	// maxSilences holds for each top-level group, so that no team can use up another's.
	maxSilences = 100
)

var (
	receiverRows  = plain[dcos.Receiver]{table: TableReceivers, name: "receivers", key: func(r *dcos.Receiver) string { return r.Name }}
	alertBookRows = plain[dcos.AlertBook]{table: TableAlertBooks, name: "alerts", key: func(b *dcos.AlertBook) string { return b.Receiver }}
	silenceRows   = plain[dcos.Silence]{table: TableSilences, name: "silences", key: func(s *dcos.Silence) string { return silenceKey(s.Of, s.Kind) }}
)

func silenceKey(of, kind string) string { return of + " " + kind }

var receiverObject = object{
	rows: receiverRows.kind(),
	commands: []*command{
		define(560, "add-receiver", (*txn).addReceiver, func(c AddReceiver) string { return c.Receiver.Name }).since(4),
		define(561, "remove-receiver", (*txn).removeReceiver, func(c RemoveReceiver) string { return c.Name }).since(4),
	},
}

var alertBookObject = object{
	rows:     alertBookRows.kind(),
	commands: []*command{define(562, "record-alerts", (*txn).recordAlerts, nil).since(4)},
}

var silenceObject = object{
	rows: silenceRows.kind(),
	commands: []*command{
		define(563, "put-silence", (*txn).putSilence, func(c PutSilence) string { return c.Silence.Of }).since(4),
		define(564, "end-silence", (*txn).endSilence, func(c EndSilence) string { return c.Of }).since(4),
	},
}

// AddReceiver adds a receiver of alerts. One that replaces another has been told nothing.
type AddReceiver struct {
	Receiver dcos.Receiver `cbor:"1,keyasint"`
	Replace  bool          `cbor:"2,keyasint,omitempty"`
}

// RemoveReceiver removes a receiver and its book.
type RemoveReceiver struct {
	Name string `cbor:"1,keyasint"`
}

// RecordAlerts replaces the book of the receiver that was added at an index.
type RecordAlerts struct {
	Book  dcos.AlertBook `cbor:"1,keyasint"`
	Added dcos.Index     `cbor:"2,keyasint"`
}

// PutSilence adds a silence or replaces that of the same thing and kind. It removes expired ones.
type PutSilence struct {
	Silence dcos.Silence `cbor:"1,keyasint"`
}

// EndSilence removes a silence.
type EndSilence struct {
	Of   string `cbor:"1,keyasint"`
	Kind string `cbor:"2,keyasint,omitempty"`
}

func (AddReceiver) isCommand()    {}
func (RemoveReceiver) isCommand() {}
func (RecordAlerts) isCommand()   {}
func (PutSilence) isCommand()     {}
func (EndSilence) isCommand()     {}

// Receivers yields the receivers of alerts by name.
func (v View) Receivers() iter.Seq[*dcos.Receiver] { return receiverRows.in(v.t).All() }

// Receiver returns a receiver of alerts.
func (v View) Receiver(name string) (*dcos.Receiver, bool) { return receiverRows.in(v.t).Get(name) }

// AlertBook returns the book of a receiver, which may be empty.
func (v View) AlertBook(receiver string) *dcos.AlertBook {
	if b, ok := alertBookRows.in(v.t).Get(receiver); ok {
		return b
	}
	return &dcos.AlertBook{Receiver: receiver}
}

// Silences yields the silences, some of which may have expired.
func (v View) Silences() iter.Seq[*dcos.Silence] { return silenceRows.in(v.t).All() }

// SilencedUntil returns the end of the last silence for a kind of problem of a thing, or 0.
func (v View) SilencedUntil(of, kind string) (until dcos.Time) {
	rows := silenceRows.in(v.t)
	for rows.Len() > 0 {
		for _, k := range []string{kind, ""} {
			if s, ok := rows.Get(silenceKey(of, k)); ok {
				until = max(until, s.Until)
			}
		}
		if of == dcos.Everything {
			break
		}
		if i := strings.LastIndexByte(of, '/'); i > 0 {
			of = of[:i]
		} else {
			of = dcos.Everything
		}
	}
	return until
}

func (x *txn) addReceiver(c AddReceiver) error {
	row := c.Receiver
	_, exists := receiverRows.in(x.t).Get(row.Name)
	switch {
	case row.Name == "" || len(row.Sealed) == 0:
		return fmt.Errorf("%w: a receiver without a name or an address", dcos.ErrInvalid)
	case exists && !c.Replace:
		return fmt.Errorf("%w: the receiver %s exists: choose another name, or use --replace", dcos.ErrConflict, row.Name)
	case !exists && receiverRows.in(x.t).Len() >= maxReceivers:
		return fmt.Errorf("%w: the cluster has %d receivers already: remove one", dcos.ErrConflict, maxReceivers)
	}
	row.Added = x.t.index
	receiverRows.put(x, &row)
	alertBookRows.remove(x, row.Name)
	return nil
}

func (x *txn) removeReceiver(c RemoveReceiver) error {
	alertBookRows.remove(x, c.Name)
	return receiverRows.removeOrFail(x, c.Name, fmt.Sprintf("receiver %.80q: see `dcos alert list`", c.Name))
}

func (x *txn) recordAlerts(c RecordAlerts) error {
	if r, ok := receiverRows.in(x.t).Get(c.Book.Receiver); !ok || r.Added != c.Added {
		return fmt.Errorf("%w: receiver %.80q was removed or replaced", dcos.ErrNotFound, c.Book.Receiver)
	}
	alertBookRows.put(x, &c.Book)
	return nil
}

// silenceGroup returns the top-level group that a silence counts for, or "".
func silenceGroup(s *dcos.Silence) string {
	if parts := strings.SplitN(s.Of, "/", 3); len(parts) > 1 {
		return parts[1]
	}
	return ""
}

func (x *txn) putSilence(c PutSilence) error {
	row := c.Silence
	if row.Of == "" {
		return fmt.Errorf("%w: a silence of nothing", dcos.ErrInvalid)
	}
	all, others := slices.Collect(silenceRows.in(x.t).All()), 0
	for _, s := range all {
		if s.Until > x.t.time && silenceGroup(s) == silenceGroup(&row) && (s.Of != row.Of || s.Kind != row.Kind) {
			others++
		}
	}
	if others >= maxSilences {
		return fmt.Errorf("%w: there are %d such silences already: end some, and silence a whole group or kind instead", dcos.ErrConflict, maxSilences)
	}
	for _, s := range all {
		if s.Until <= x.t.time {
			silenceRows.remove(x, silenceKey(s.Of, s.Kind))
		}
	}
	row.By = x.principal
	silenceRows.put(x, &row)
	return nil
}

func (x *txn) endSilence(c EndSilence) error {
	key := silenceKey(c.Of, c.Kind)
	return silenceRows.removeOrFail(x, key, fmt.Sprintf("silence of %.300q: see `dcos alert list`", strings.TrimSpace(key)))
}
