package consensus

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/journal"
	"github.com/dcos-go/dcos/pkg/journal/journaltest"
	"github.com/dcos-go/dcos/pkg/state"
)

func entry(index, term uint64, data string) *pb.Entry {
	return &pb.Entry{Index: &index, Term: &term, Data: []byte(data)}
}

func marker(index, term uint64) *pb.Snapshot {
	return &pb.Snapshot{Metadata: &pb.SnapshotMetadata{Index: &index, Term: &term, ConfState: &pb.ConfState{Voters: []uint64{1}}}}
}

func hard(term, commit uint64) *pb.HardState {
	return &pb.HardState{Term: &term, Vote: new(uint64(1)), Commit: &commit}
}

func texts(entries []*pb.Entry) string {
	var s []string
	for _, e := range entries {
		s = append(s, string(e.GetData()))
	}
	return strings.Join(s, " ")
}

func TestLogKeepsTheLastWriterOfEachIndex(t *testing.T) {
	fs := journaltest.New(1)
	must(t, Bootstrap(fs, journaltest.New(2), Identity{"c", 1}))
	l, _, err := OpenLog(fs)
	must(t, err)
	must(t, l.Write(Append{Entries: []*pb.Entry{entry(2, 1, "a"), entry(3, 1, "b"), entry(4, 1, "c")}, Hard: hard(1, 2)}))
	must(t, l.Write(Append{Entries: []*pb.Entry{entry(3, 2, "B")}, Hard: hard(2, 2)}))
	must(t, l.Sync())
	fs.Crash()
	l, got, err := OpenLog(fs)
	must(t, err)
	if texts(got.Entries) != "a B" || got.Hard.GetTerm() != 2 || got.Snapshot.GetMetadata().GetIndex() != 1 {
		t.Fatalf("entries %q, hard state %v", texts(got.Entries), got.Hard)
	}
	must(t, l.Write(Append{Entries: []*pb.Entry{entry(4, 2, "C")}}))
	must(t, l.Compact(marker(3, 2)))
	fs.Crash() // Compact needs no Sync
	l, got, err = OpenLog(fs)
	must(t, err)
	if texts(got.Entries) != "C" || got.Snapshot.GetMetadata().GetIndex() != 3 || got.Hard.GetCommit() != 3 {
		t.Fatalf("entries %q, snapshot %v, hard state %v", texts(got.Entries), got.Snapshot, got.Hard)
	}
	must(t, l.Write(Append{Snapshot: marker(9, 3), Hard: hard(3, 9)}))
	_, got, err = OpenLog(fs)
	must(t, err)
	if len(got.Entries) != 0 || got.Snapshot.GetMetadata().GetIndex() != 9 || got.Identity != (Identity{"c", 1}) {
		t.Fatalf("%+v", got)
	}
}

func TestSecondBootstrapAndSecondJoinAreRefused(t *testing.T) {
	fs, snaps := journaltest.New(1), journaltest.New(2)
	must(t, Bootstrap(fs, snaps, Identity{"c", 1}))
	for name, err := range map[string]error{
		"bootstrap": Bootstrap(fs, snaps, Identity{"c", 1}), "other": Bootstrap(fs, snaps, Identity{"d", 2}), "join": Join(fs, Identity{"c", 1}),
	} {
		if !errors.Is(err, dcos.ErrConflict) || !strings.Contains(err.Error(), "cluster c") {
			t.Errorf("%s: %v", name, err)
		}
	}
	if err := Bootstrap(journaltest.New(3), snaps, Identity{"", 1}); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("no cluster: %v", err)
	}
}

// The history compares the index of the next entry with it.
func TestTheStateOfANewClusterKnowsItsIndex(t *testing.T) {
	fs, snaps := journaltest.New(1), journaltest.New(2)
	must(t, Bootstrap(fs, snaps, Identity{"c", 1}))
	got, err := Load(fs, NewSnapshots(snaps), Identity{"c", 1})
	must(t, err)
	if at, want := got.Store.View().Index(), dcos.Index(got.Found.Snapshot.GetMetadata().GetIndex()); at != want || at == 0 {
		t.Errorf("the state is at index %d, the log starts after %d", at, want)
	}
}

func TestWrongOwnerOrEmptyDirectoryDoesNotStart(t *testing.T) {
	fs, snapFS := journaltest.New(1), journaltest.New(2)
	snaps := NewSnapshots(snapFS)
	if _, err := Load(fs, snaps, Identity{"c", 1}); !errors.Is(err, journal.ErrDamaged) {
		t.Errorf("empty: %v", err)
	}
	must(t, Bootstrap(fs, snapFS, Identity{"c", 1}))
	for _, id := range []Identity{{"d", 1}, {"c", 2}} {
		if _, err := Load(fs, snaps, id); !errors.Is(err, dcos.ErrConflict) {
			t.Errorf("%v: %v", id, err)
		}
	}
	_, err := Load(fs, snaps, Identity{"c", 1})
	must(t, err)
}

func TestBootstrapThroughAnyCrashEndsWithAMember(t *testing.T) {
	for n := range 40 {
		fs, snapFS := journaltest.New(uint64(n)), journaltest.New(uint64(n)+1)
		fs.CrashAfter(n)
		snapFS.CrashAfter(n / 2)
		_ = Bootstrap(fs, snapFS, Identity{"c", 1})
		fs.Crash()
		snapFS.Crash()
		if err := Bootstrap(fs, snapFS, Identity{"c", 1}); err != nil && !errors.Is(err, dcos.ErrConflict) {
			t.Fatalf("%d: %v", n, err)
		}
		if _, err := Load(fs, NewSnapshots(snapFS), Identity{"c", 1}); err != nil {
			t.Fatalf("%d: %v", n, err)
		}
	}
}

// The repair of a damaged snapshot would destroy what the newer version can read.
func TestASnapshotOfANewerVersionIsNotReportedAsDamaged(t *testing.T) {
	fs, snapFS := journaltest.New(1), journaltest.New(2)
	must(t, Bootstrap(fs, snapFS, Identity{"c", 1}))
	snaps := NewSnapshots(snapFS)
	var text []byte
	must(t, snaps.Load(1, func(r io.Reader) (err error) { text, err = io.ReadAll(r); return err }))
	level := bytes.Index(text, []byte{1, 1, 2, 1}) // format 1, level 1
	if level < 0 {
		t.Fatalf("%x", text)
	}
	text[level+3] = 9
	_, found, err := OpenLog(fs)
	must(t, err)
	must(t, snaps.Save(found.Snapshot, func(w io.Writer) error { _, err := w.Write(text); return err }))
	_, err = Load(fs, snaps, Identity{"c", 1})
	if err == nil || errors.Is(err, journal.ErrDamaged) || !strings.Contains(err.Error(), "feature level 9 is needed") {
		t.Errorf("got %v", err)
	}
}

func TestDamagedFilesAreNamedWithTheRepair(t *testing.T) {
	build := func() (*journaltest.FS, *journaltest.FS) {
		fs, snapFS := journaltest.New(1), journaltest.New(2)
		must(t, Bootstrap(fs, snapFS, Identity{"c", 1}))
		l, _, err := OpenLog(fs)
		must(t, err)
		must(t, l.Write(Append{Entries: []*pb.Entry{entry(2, 1, "a"), entry(3, 1, "b")}, Hard: hard(1, 3)}))
		must(t, l.Close())
		return fs, snapFS
	}
	fs, _ := build()
	logName := fs.Names()[0]
	_, snapFS := build()
	snapFile := snapFS.Names()[0]
	for _, tt := range []struct {
		name   string
		damage func(fs, snapFS *journaltest.FS)
		file   string
	}{
		{"flipped bit in the log", func(fs, _ *journaltest.FS) { fs.FlipBit(logName, 90*8) }, logName},
		{"flipped bit in the snapshot", func(_, s *journaltest.FS) { s.FlipBit(snapFile, 40*8) }, snapFile},
		{"flipped bit in its hash", func(_, s *journaltest.FS) { s.FlipBit(snapFile, int64(len(s.Bytes(snapFile))*8-1)) }, snapFile},
		{"snapshot truncated", func(_, s *journaltest.FS) { b := s.Bytes(snapFile); s.SetBytes(snapFile, b[:len(b)-10]) }, snapFile},
		{"only the start of the snapshot", func(_, s *journaltest.FS) { s.SetBytes(snapFile, []byte("dcos")) }, snapFile},
		{"snapshot missing", func(_, s *journaltest.FS) { _ = s.Remove(snapFile) }, snapFile},
	} {
		t.Run(tt.name, func(t *testing.T) {
			fs, snapFS := build()
			tt.damage(fs, snapFS)
			_, err := Load(fs, NewSnapshots(snapFS), Identity{"c", 1})
			if !errors.Is(err, journal.ErrDamaged) || !strings.Contains(err.Error(), tt.file) || !strings.Contains(err.Error(), dcos.RepairCommand) {
				t.Fatalf("error: %v", err)
			}
		})
	}
}

func TestRecordsThatContradictEachOtherAreDamage(t *testing.T) {
	for _, tt := range []struct {
		name string
		recs [][]byte
	}{
		{"gap", [][]byte{encode(recEntry, entry(2, 1, "a")), encode(recEntry, entry(4, 1, "b"))}},
		{"decreasing term", [][]byte{encode(recEntry, entry(2, 3, "a")), encode(recEntry, entry(3, 2, "b"))}},
		{"commit beyond the end", [][]byte{encode(recHard, hard(1, 9))}},
		{"unknown kind", [][]byte{[]byte("Zzz")}},
		{"empty", [][]byte{{}}},
		{"garbage", [][]byte{[]byte("E\xff\xff\xff")}},
	} {
		fs := journaltest.New(1)
		must(t, Bootstrap(fs, journaltest.New(2), Identity{"c", 1}))
		j, _, err := journal.Open(fs, journal.Options{})
		must(t, err)
		must(t, j.Append(tt.recs...))
		must(t, j.Close())
		if _, _, err := OpenLog(fs); !errors.Is(err, journal.ErrDamaged) || !strings.Contains(err.Error(), dcos.RepairCommand) {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestReceivedSnapshotFilesAreChecked(t *testing.T) {
	fs := journaltest.New(1)
	s := NewSnapshots(fs)
	body := bytes.Repeat([]byte("state "), 50_000)
	must(t, s.Save(marker(7, 2), func(w io.Writer) error { _, err := w.Write(body); return err }))
	raw, err := s.Raw(7)
	must(t, err)
	file, err := io.ReadAll(raw)
	must(t, err)
	must(t, raw.Close())
	to := NewSnapshots(journaltest.New(2))
	for name, b := range map[string][]byte{"cut": file[:len(file)-1], "longer": append(bytes.Clone(file), 0), "empty": nil, "bit": func() []byte { b := bytes.Clone(file); b[1000] ^= 4; return b }()} {
		if err := to.Receive(7, bytes.NewReader(b)); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	if err := to.Receive(8, bytes.NewReader(file)); err == nil || !strings.Contains(err.Error(), "of index 7") {
		t.Errorf("a file of another index was accepted, or the error is another: %v", err)
	}
	again := readerFunc(func([]byte) (int, error) { // the sender has given up the first attempt and starts again
		if err := to.Receive(7, bytes.NewReader(file[:1000])); err == nil {
			t.Error("a part was accepted")
		}
		return 0, io.EOF
	})
	must(t, to.Receive(7, io.MultiReader(bytes.NewReader(file[:100_000]), again, bytes.NewReader(file[100_000:]))))
	var got []byte
	must(t, to.Load(7, func(r io.Reader) (err error) { got, err = io.ReadAll(r); return err }))
	if !bytes.Equal(got, body) {
		t.Fatalf("%d bytes of %d", len(got), len(body))
	}
	must(t, s.Save(marker(9, 2), state.New().View().WriteSnapshot))
	must(t, s.Prune(9))
	if n := fs.Names(); len(n) != 1 || n[0] != snapName(9) {
		t.Fatalf("files after Prune: %v", n)
	}
}

// A master that is killed repeatedly between writing a snapshot and its record
// in the log would fill its disk.
func TestAStartRemovesSnapshotsThatTheLogDoesNotKnow(t *testing.T) {
	fs, snapFS := journaltest.New(1), journaltest.New(2)
	must(t, Bootstrap(fs, snapFS, Identity{"c", 1}))
	snaps := NewSnapshots(snapFS)
	for _, index := range []uint64{5, 9} {
		must(t, snaps.Save(marker(index, 2), state.New().View().WriteSnapshot))
	}
	got, err := Load(fs, snaps, Identity{"c", 1})
	must(t, err)
	must(t, got.Log.Close())
	if n := snapFS.Names(); len(n) != 1 || n[0] != snapName(1) {
		t.Errorf("remaining files: %v", n)
	}
}

// FuzzMessage passes arbitrary bytes from a peer to a member, which must not
// panic and must continue.
func FuzzMessage(f *testing.F) {
	for _, m := range []*pb.Message{
		{Type: pb.MsgHeartbeat.Enum(), Term: new(uint64(1))},
		{Type: pb.MsgApp.Enum(), Term: new(uint64(2)), Index: new(uint64(1)), LogTerm: new(uint64(1)), Entries: []*pb.Entry{entry(2, 2, "x")}},
		{Type: pb.MsgVote.Enum(), Term: new(uint64(3)), Index: new(uint64(9)), LogTerm: new(uint64(2))},
		{Type: pb.MsgPreVote.Enum(), Term: new(uint64(3)), Entries: []*pb.Entry{{Index: new(uint64(2)), Term: new(uint64(1))}}},
		{Type: pb.MsgReadIndex.Enum(), Entries: []*pb.Entry{{Data: []byte("c")}}},
		{Type: pb.MsgSnap.Enum(), Term: new(uint64(4)), Snapshot: marker(5, 2)},
	} {
		m.From, m.To = new(uint64(2)), new(uint64(1))
		b, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		first := marker(1, 1)
		first.Metadata.ConfState.Voters = []uint64{1, 2, 3}
		hard := &pb.HardState{Term: new(uint64(1)), Commit: new(uint64(1))} // see Log.check
		change := &pb.Entry{Type: pb.EntryConfChangeV2.Enum(), Index: new(uint64(2)), Term: new(uint64(1))}
		c, err := NewCore(Config{ID: 1}, Recovered{Identity: Identity{"c", 1}, Snapshot: first, Hard: hard, Entries: []*pb.Entry{change}})
		must(t, err)
		seq := uint64(0)
		for _, e := range []Event{Tick{}, Received{From: 2, Msg: b}, Tick{}} {
			for _, f := range c.Step(now0, e) {
				if a, ok := f.(Append); ok {
					seq = a.Seq
				}
			}
			c.Step(now0, Appended{Seq: seq})
		}
	})
}

// A power failure while a snapshot is read must not look like a damaged file.
func TestAReadErrorOfASnapshotKeepsItsCause(t *testing.T) {
	t.Parallel()
	log, dir := journaltest.New(1), journaltest.New(2)
	id := Identity{Cluster: cluster, ID: 1}
	must(t, Bootstrap(log, dir, id))
	for n := range 4 {
		dir.CrashAfter(n)
		if _, err := Load(log, NewSnapshots(dir), id); !errors.Is(err, journaltest.ErrCrashed) {
			t.Errorf("after %d disk calls: got %v", n, err)
		}
	}
}

func TestWritingSeldomCopiesTheLog(t *testing.T) {
	l, _, err := OpenLog(journaltest.New(1))
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Init(Identity{Cluster: "c", ID: 1}, nil); err != nil {
		t.Fatal(err)
	}
	const writes = 5000
	moves, first := 0, (**pb.Entry)(nil)
	for i := range uint64(writes) {
		if err := l.Write(Append{Entries: []*pb.Entry{entry(i+1, 1, "x")}}); err != nil {
			t.Fatal(err)
		}
		if at := &l.tail[0]; at != first {
			moves, first = moves+1, at
		}
	}
	if len(l.tail) != writes || moves > 50 {
		t.Errorf("the log was copied %d times during %d writes and has %d entries", moves, writes, len(l.tail))
	}
}
