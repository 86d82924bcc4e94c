package scheduler_test

import (
	"bytes"
	"encoding/base64"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/service"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestResealingRestartsNoServiceAndLeavesNoOldBytes(t *testing.T) {
	t.Parallel()
	w := newServiceWorld(t, 4)
	w.must(state.SetSecret{ID: "/key", Sealed: []byte("named")})
	key, _ := w.store.View().Secret("/key")
	cfg := ringConfig(3, "one")
	cfg.Secrets = map[string][]byte{"a": []byte("own"), "b": key.AsOption()}
	cfg.Spec = "values: {c: password}" + strings.Replace(ring, "    env:", `    files: {/etc/login: '{{ secret "a" }} {{ secret "b" }} {{ secret "value.c" }}'}`+"\n    env:", 1)
	w.do(service.Install(w.store.View(), cfg, map[string]string{"c": base64.StdEncoding.EncodeToString([]byte("made"))}))
	w.rest()
	w.agents() // the first instance runs, and the others are yet to be rendered
	first := w.tasks("/ring/node-0")
	before, _ := w.store.View().Service(ringID)
	var all state.ResealWithCopies
	for _, old := range w.store.View().Resealable() {
		all.Values = append(all.Values, state.Reseal{Old: old, New: bytes.ToUpper(old.Bytes)})
	}
	w.must(all)
	if res := w.apply(state.PutService{Service: *before}); !errors.Is(res.Err(), dcos.ErrConflict) {
		t.Errorf("a decision from before: %v", res.Err())
	}
	w.settleService()
	w.wantRunning(3)
	if s, _ := w.store.View().Service(ringID); s.Target != before.Target || !slices.Equal(first, w.tasks("/ring/node-0")) || len(first) != 1 {
		t.Errorf("it was restarted: %+v", w.status())
	}
	if left := w.store.View().Resealable(); len(left) != 3 || string(slices.Concat(left[0].Bytes, left[1].Bytes, left[2].Bytes)) != "NAMEDOWNMADE" {
		t.Errorf("the state has %v", left)
	}
}
