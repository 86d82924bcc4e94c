package state

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/plaincbor"
)

func FuzzApply(f *testing.F) {
	c := populated(f)
	for _, entry := range c.log {
		f.Add(entry)
	}
	start := written(f, c.s.View())
	f.Fuzz(func(t *testing.T, entry []byte) {
		s, err := Restore(bytes.NewReader(start))
		if err != nil {
			t.Fatal(err)
		}
		before := dump(s.View())
		commit, results, err := s.Apply(1000, entry)
		if err != nil {
			if dump(s.View()) != before || results != nil {
				t.Errorf("an entry that failed (%v) changed the state", err)
			}
			return
		}
		if commit.Index != 1000 {
			t.Errorf("commit %+v", commit)
		}
		if err := Check(s.View()); err != nil {
			t.Error(err)
		}
		if err := CheckHash(s.View()); err != nil {
			t.Error(err)
		}
		if got, want := dump(reread(t, s.View()).View()), dump(s.View()); got != want {
			t.Errorf("read back\n%s\nwritten\n%s", got, want)
		}
	})
}

func FuzzRestore(f *testing.F) {
	f.Add(written(f, populated(f).s.View()))
	f.Add(written(f, New().View()))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Restore(bytes.NewReader(b))
		if err != nil {
			return
		}
		if _, _, err := s.Apply(s.View().Index()+1, EncodeEntry(dcos.Time(1))); err != nil {
			t.Error(err)
		}
		reread(t, s.View())
	})
}

// The quick reader of frames must not read anything as something else.
func FuzzEntryFrame(f *testing.F) {
	for _, entry := range populated(f).log {
		f.Add(entry)
	}
	f.Fuzz(func(t *testing.T, entry []byte) {
		got, ok := readEntry(entry)
		if !ok {
			return
		}
		var want entryWire
		if err := decMode.Unmarshal(entry, &want); err != nil {
			for _, p := range got.Proposals { // what commands hold is checked next
				if _, err := p.open(); err != nil {
					return
				}
			}
			t.Fatalf("%x was read as %+v, the codec says: %v", entry, got, err)
		}
		if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(commandWire{})); diff != "" {
			t.Errorf("%x (-codec +quick):\n%s", entry, diff)
		}
	})
}

func TestFramesOfEntriesAreReadWithoutTheCodec(t *testing.T) {
	t.Parallel()
	read := 0
	for _, entry := range populated(t).log {
		if _, ok := readEntry(entry); ok {
			read++
		}
	}
	if log := len(populated(t).log); read < log-1 { // one carries a part of a proposal
		t.Errorf("%d of %d entries were read", read, log)
	}
}

// The readers of frequent commands must not read anything differently than the
// codec.
func FuzzFrequentCommands(f *testing.F) {
	for _, c := range []Command{
		Place{Items: []Placement{{Task: "t", Node: "n"}, {Task: "u", Node: "n", Ports: []uint16{31000, 65535}}}},
		TaskStatuses{Node: "n", Statuses: []dcos.Status{
			{Task: "t", Epoch: 1 << 40, Seq: 2, State: dcos.TaskRunning, Health: 1 << 31},
			{Task: "u", State: dcos.TaskFailed, Reason: dcos.ReasonReboot, Message: "\xff", At: epoch0},
		}},
	} {
		body, err := encMode.Marshal(c)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
		place, statuses := &plaincbor.Reader{In: body}, &plaincbor.Reader{In: body}
		if readPlace(place); place.Failed {
			readTaskStatuses(statuses)
		}
		if !place.Done() && !statuses.Done() {
			f.Errorf("%+v is left to the codec", c)
		}
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		r := &plaincbor.Reader{In: body}
		if got := readPlace(r); r.Done() {
			sameAsCodec(t, body, got)
		}
		r = &plaincbor.Reader{In: body}
		if got := readTaskStatuses(r); r.Done() {
			sameAsCodec(t, body, got)
		}
	})
}

func sameAsCodec[C Command](t *testing.T, body []byte, got C) {
	t.Helper()
	var want C
	if err := decMode.Unmarshal(body, &want); err != nil {
		t.Fatalf("%x was read as %+v, the codec says: %v", body, got, err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%x (-codec +reader):\n%s", body, diff)
	}
}
