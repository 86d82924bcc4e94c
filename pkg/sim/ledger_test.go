package sim

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestTheLedgerObjectsOnlyIfTheNewestDataIsLostOrPassedOver(t *testing.T) {
	const lost, passed = "data is lost", "data is passed over"
	for acts, want := range map[string]string{
		"delete": lost, "copy delete": "", "copy write delete": lost, "tear delete": lost, "doom delete use": "",
		"use": passed, "scale use": "", "copy use": "", "copy write use": passed, "tear use": passed,
		"forget use": "", "forget use delete": lost,
	} {
		l := newWorld(Run{Seed: 1}).data
		a, b := &volume{node: "a"}, &volume{node: "b"}
		a.ID, a.Epoch, b.ID, b.Epoch = "db#data#1", 1, "db#data#2", 2
		do := map[string]func(){
			"write":  func() { l.write(a) },
			"delete": func() { l.replace(a, content{}, "destroyed") },
			"copy":   func() { b.hold(a.content) },
			"tear":   func() { b.hold(content{a.data, a.writes, true}) },
			"use":    func() { l.write(b) },
			"doom":   func() { l.doomed[string(a.ID)] = true },
			"scale":  func() { l.wants("/db", 2) },
			"forget": func() { l.heard = map[dcos.NodeID]dcos.Epoch{} },
		}
		var out Outcome
		func() {
			defer l.w.end(&out, 1)
			for act := range strings.FieldsSeq("write " + acts) {
				do[act]()
			}
		}()
		if got, _, _ := strings.Cut(out.Violation, ":"); got != want {
			t.Errorf("%s: got %q, want %q", acts, out.Violation, want)
		}
	}
}

func TestEveryTwoFeaturesOccurTogetherAndApart(t *testing.T) {
	type pair struct {
		a, b       int
		hasA, hasB bool
	}
	seen, n := map[pair]bool{}, 0
	for seed := range uint64(500) {
		r := draw(&chance{seed})
		r.mix(Run{Seed: seed})
		has := []bool{r.service, r.store, r.backups, r.runs, r.frameworks, r.edges, r.rotates, r.secretFile, r.sizes, r.ranked, r.scales, r.moves, r.fenced, r.crowded}
		for a := range has {
			for b := range a {
				seen[pair{a, b, has[a], has[b]}], n = true, len(has)
			}
		}
	}
	if want := 2 * n * (n - 1); len(seen) != want {
		t.Errorf("%d of %d combinations occur", len(seen), want)
	}
}
