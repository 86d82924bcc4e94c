package health

import (
	"encoding/json"
	"maps"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const figureText = "zk_lag\t3\nup{a=\"b\"} 1\nup{a=\"c\"} 2\nodd NaN\nbig +Inf\ndb0:keys=4\r\ndb1:keys=5\r\n{\"Used\" : 1.5E13}"

func TestFiguresAreFoundBySampleOrPatternAndOthersLeftOut(t *testing.T) {
	t.Parallel()
	got := figuresIn(figureText, []dcos.Figure{
		{Name: "lag", Sample: "zk_lag"},
		{Name: "up", Sample: `up{a="c"}`},
		{Name: "keys", Match: `keys=(\d+)`},
		{Name: "used", Match: `"Used" : ([\d.E]+)`},
		{Name: "odd", Sample: "odd"},
		{Name: "big", Sample: "big"},
		{Name: "absent", Match: `absent (\d+)`},
		{Name: "word", Match: `(db)`},
	})
	if want := map[string]float64{"lag": 3, "up": 2, "keys": 9, "used": 1.5e13}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzFigures(f *testing.F) {
	f.Add(figureText, "odd", `big (.*)`)
	f.Fuzz(func(t *testing.T, text, sample, match string) {
		if _, err := json.Marshal(figuresIn(text, []dcos.Figure{{Name: "a", Sample: sample}, {Name: "b", Match: match}})); err != nil {
			t.Error(err)
		}
	})
}
