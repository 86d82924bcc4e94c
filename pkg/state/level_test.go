package state

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state/rowfile"
)

// needsLevel returns the error text of a build that is too old for what it
// reads.
func needsLevel(level uint64) string { return fmt.Sprintf("feature level %d is needed", level) }

// later is a command with fields that different levels introduced.
type later struct {
	Plain string
	Field string              `since:"2"`
	Inner []struct{ New int } `since:"1"`
	Deep  map[string]*deeper
}

type deeper struct {
	Old int
	New *bool `since:"2"`
}

func TestLevelOfACommandFollowsFromTheFieldsThatAreSet(t *testing.T) {
	t.Parallel()
	no := false
	for _, tt := range []struct {
		c     later
		level uint64
		field string
	}{
		{later{}, 0, ""},
		{later{Plain: "x", Deep: map[string]*deeper{"a": nil, "b": {Old: 1}}}, 0, ""},
		{later{Inner: []struct{ New int }{{}}}, 1, "Inner"},
		{later{Field: "x"}, 2, "Field"},
		{later{Inner: []struct{ New int }{{}}, Deep: map[string]*deeper{"a": {New: &no}}}, 2, "New"},
	} {
		level, field := config.Since(reflect.TypeFor[later]())(reflect.ValueOf(tt.c))
		if level != tt.level || field != tt.field {
			t.Errorf("%+v needs level %d for %q, want %d for %q", tt.c, level, field, tt.level, tt.field)
		}
	}
	if f := config.Since(reflect.TypeFor[StopTasks]()); f != nil {
		t.Error("a command without such fields is searched for them")
	}
}

func TestEveryCommandHasValidLevelTags(t *testing.T) {
	t.Parallel()
	for _, kind := range commands {
		kind.fields() // panics at a wrong tag or a recursive type
	}
}

// Release 0.1.0 refuses unknown fields, and its masters would stop. Fields that
// it does not know must therefore have a level.
func TestEveryFieldThatCameLaterCarriesItsLevel(t *testing.T) {
	t.Parallel()
	var got []string
	for _, kind := range commands {
		if kind.level == 1 {
			got = append(got, fieldsOf(kind.name, kind.typ)...)
		}
	}
	b, err := os.ReadFile("testdata/release-0.1.0/fields.txt")
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Split(strings.TrimSpace(string(b)), "\n")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("fields of level 1 without a tag `since` (-release 0.1.0 +this build); give new fields that tag, and never change the file:\n%s", diff)
	}
}

// fieldsOf lists the fields without a tag since.
func fieldsOf(path string, t reflect.Type) []string {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return fieldsOf(path, t.Elem())
	case reflect.Struct:
		var out []string
		for i := range t.NumField() {
			f := t.Field(i)
			if _, leveled := f.Tag.Lookup("since"); leveled || f.Name == "Commands" {
				continue
			}
			name := path + "." + f.Name
			out = append(out, name+" "+f.Tag.Get("cbor"))
			out = append(out, fieldsOf(name, f.Type)...)
		}
		return out
	}
	return nil
}

func TestNothingAboveTheLevelIsProposedOrApplied(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "old", Level: 1}})
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: 1}})
	for have := uint64(1); have <= Level; have++ {
		if have > 1 {
			c.refuse(dcos.ErrConflict, RaiseLevel{Level: have})
			c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: have}})
			c.must(RaiseLevel{Level: have})
			if have != 4 && !slices.ContainsFunc(commands, func(s *command) bool { return s.level == have }) { // level 4 adds only fields
				t.Errorf("no command needs level %d", have)
			}
			// From this level on, masters of older builds are refused.
			err := c.refusal(dcos.ErrConflict, PutMaster{Master: dcos.Master{ID: 8, Name: "m8", Level: have - 1}})
			if !strings.Contains(err.Error(), "install the version") {
				t.Error(err)
			}
		}
		for _, kind := range commands {
			cmd := reflect.New(kind.typ).Elem().Interface().(Command)
			all := All{Commands: []Command{ResetBackoff{}, cmd}}
			if kind.level <= have {
				if err := c.s.View().CheckLevel(cmd, all); err != nil {
					t.Error(err)
				}
				continue
			}
			want := fmt.Sprintf("%s needs feature level %d, the cluster is at %d: upgrade every master, then run `dcos upgrade finish`", kind.name, kind.level, have)
			for _, form := range []Command{cmd, all} {
				if err := c.s.View().CheckLevel(form); err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("%T may be proposed: %v", form, err)
				}
			}
			if err := c.refusal(dcos.ErrConflict, cmd); !strings.Contains(err.Error(), want) {
				t.Errorf("error %q, want %q", err, want)
			}
		}
	}
}

// Each log consists of a name, its entries, the sum of the resulting rows and a
// snapshot, all written by the release. Masters of two builds apply the same
// entries during an upgrade, so their states must be equal.
func TestLogsAndSnapshotsOfReleasesLeadToTheStateTheyLedToThere(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"release-0.1.0", "b269411", "556ffe1e"} {
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			replay(t, release)
		})
	}
}

func replay(t *testing.T, release string) {
	f, err := os.Open("testdata/" + release + "/logs.bin.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	unpacked, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(unpacked)
	number := func() uint64 {
		n, err := binary.ReadUvarint(in)
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	read := func(n uint64) []byte {
		b := make([]byte, n)
		if _, err := io.ReadFull(in, b); err != nil {
			t.Fatal(err)
		}
		return b
	}
	logs, finished := 0, 0
	for ; ; logs++ {
		if _, err := in.Peek(1); err != nil {
			break
		}
		name := string(read(number()))
		s := New()
		for i := range number() {
			if _, _, err := s.Apply(dcos.Index(i+1), read(number())); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		want := rowfile.Sum{Lo: binary.LittleEndian.Uint64(read(8)), Hi: binary.LittleEndian.Uint64(read(8))}
		if s.View().t.sum != want {
			t.Errorf("%s: the log leads to a state with hash %x, want %x as in the release", name, s.View().t.sum, want)
		}
		snapshot := read(number())
		back, err := Restore(bytes.NewReader(snapshot))
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if back.View().t.sum != want || dump(back.View()) != dump(s.View()) {
			t.Errorf("%s: the snapshot holds a different state", name)
		}
		if now := written(t, s.View()); !bytes.Equal(now, snapshot) {
			t.Errorf("%s: this build writes a snapshot that differs from the release's", name)
		}
		if _, ok := s.View().Cluster(); ok {
			finish(t, name, s, back)
			finished++
		}
	}
	if logs < 30 {
		t.Errorf("%d logs, want at least 30", logs)
	}
	if finished == 0 {
		t.Error("no log has a cluster whose upgrade could be finished")
	}
}

// finish upgrades the masters of a state that an older build left, and its level. One
// store has applied the log, the other one has read the snapshot.
func finish(t *testing.T, name string, stores ...*Store) {
	t.Helper()
	install := PutService{Service: dcos.Service{ID: "/new-service", Target: 1}, Add: &dcos.ServiceConfig{Service: "/new-service", Number: 1}}
	upgrade := []Command{GrowHome{App: "/db", Home: "/db#1"}}
	for m := range stores[0].View().Masters() {
		now := *m
		now.Level = Level
		upgrade = append(upgrade, PutMaster{Master: now})
	}
	upgrade = append(upgrade, RaiseLevel{Level: Level}, install)
	at := stores[0].View().Index() + 1
	for _, s := range stores {
		_, results, err := s.Apply(at, EncodeEntry(s.View().Time(), encode(t, Proposal{Commands: upgrade})))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		items := results[0].Items
		if err := items[0].Err; err == nil || !strings.Contains(err.Error(), "upgrade every master, then run `dcos upgrade finish`") {
			t.Errorf("%s: growing an app's home before the upgrade is finished: %v", name, err)
		}
		for i, item := range items[1:] {
			if item.Err != nil {
				t.Errorf("%s: %T: %v", name, upgrade[i+1], item.Err)
			}
		}
		if err := CheckHash(s.View()); err != nil {
			t.Errorf("%s: after the upgrade %v", name, err)
		}
	}
	if a, b := dump(stores[0].View()), dump(stores[1].View()); a != b {
		t.Errorf("%s: after the upgrade, the log leads to\n%s\nand the snapshot to\n%s", name, a, b)
	}
	if back := reread(t, stores[0].View()); back.View().t.sum != stores[0].View().t.sum {
		t.Errorf("%s: the snapshot after the upgrade has another hash", name)
	}
}
