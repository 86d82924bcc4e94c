package data

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/data/relocate"
	"github.com/dcos-go/dcos/pkg/state"
)

// Whatever an agent answers, the masters keep the volumes in use, and can read their next snapshot.
func FuzzAnswerToASurvey(f *testing.F) {
	for _, volumes := range []string{
		`{"id":"db#d#1","size":1,"epoch":2}`,
		`{"id":"db#d#1","size":1,"epoch":2},{"id":"db#d#1","size":1,"epoch":2}`,
		`{"id":"db#a#1","size":1e12,"sealed":2,"instance":"\n"},{"id":"db#b#1","size":1e12,"sealed":2,"instance":"\n"}`,
		`{"id":"db#../x#1","size":1,"epoch":2,"disk":"../x"}`,
		`{"id":"x","size":1},{"id":"","size":0}`,
	} {
		f.Add([]byte(`{"gone":["db#d#1"],"volumes":[` + volumes + `]}`))
	}
	f.Fuzz(func(t *testing.T, answer []byte) {
		w := v1test.BackupWorld(t)
		w.Do(w.View().AfterRestore()...)
		v := w.View()
		used := v.Homes("/db")[0].Volumes[0].ID
		v, _, _ = v.Try(v.Time(), relocate.Survey(v, "n1", true, func([]dcos.VolumeID) (in dcos.Inventory, err error) {
			err = json.Unmarshal(answer, &in)
			return in, err
		}))
		if vol, ok := v.Volume(used); !ok || vol.Dropped {
			t.Errorf("volume %s is gone", used)
		}
		var snapshot bytes.Buffer
		if err := v.WriteSnapshot(&snapshot); err != nil {
			t.Fatal(err)
		}
		if _, err := state.Restore(&snapshot); err != nil {
			t.Error(err)
		}
	})
}
