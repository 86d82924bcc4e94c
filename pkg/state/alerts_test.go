package state

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func testReceiver() AddReceiver {
	return AddReceiver{Receiver: dcos.Receiver{Name: "ops", Kind: dcos.ReceiverSlack, Sealed: []byte("sealed")}}
}

func testAlerts(v View) RecordAlerts {
	r, _ := v.Receiver("ops")
	return RecordAlerts{Added: r.Added, Book: dcos.AlertBook{Receiver: "ops", Alerts: []dcos.Alert{{ID: 1, Cases: []uint64{1}}}}}
}

func TestReceiversNeedLevelFourAndInheritNoBook(t *testing.T) {
	t.Parallel()
	c, add := newCluster(t), testReceiver()
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: 3}})
	for _, cmd := range []Command{add, PutSilence{Silence: dcos.Silence{Of: "/a"}}} {
		if err := c.refusal(dcos.ErrConflict, cmd); !strings.Contains(err.Error(), "dcos upgrade finish") {
			t.Error(err)
		}
	}
	c.must(RaiseLevel{Level: 4})
	c.must(add)
	record := testAlerts(c.s.View())
	c.must(record)
	c.refuse(dcos.ErrConflict, add)
	add.Replace = true
	c.must(add)
	c.refuse(dcos.ErrNotFound, record)
	if b := c.s.View().AlertBook("ops"); len(b.Alerts) > 0 {
		t.Errorf("%+v", b)
	}
}

func TestSilencesCoverTheirGroupAndAreLimitedForEachTeam(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.must(InitCluster{Info: dcos.ClusterInfo{ID: "c", Name: "c", Level: 4}})
	until := c.s.View().Time().Add(24 * time.Hour)
	c.must(PutSilence{Silence: dcos.Silence{Of: "/shop/expired", Until: 1}})
	for i := range maxSilences {
		c.must(PutSilence{Silence: dcos.Silence{Of: fmt.Sprint("/shop/", i), Until: until}})
	}
	c.refuse(dcos.ErrConflict, PutSilence{Silence: dcos.Silence{Of: "/shop/more", Until: until}})
	c.must(PutSilence{Silence: dcos.Silence{Of: "/bank", Kind: "crashing", Until: until}})
	c.must(PutSilence{Silence: dcos.Silence{Of: dcos.Everything, Kind: "master", Until: until}})
	for what, want := range map[string]dcos.Time{
		"/shop/1/web backup": until, "/bank/a/b crashing": until, "m1 master": until, " master": until,
		"/bank/a backup": 0, "/banker crashing": 0, "/shop/expired backup": 0,
	} {
		of, kind, _ := strings.Cut(what, " ")
		if got := c.s.View().SilencedUntil(of, kind); got != want {
			t.Errorf("%s: until %q, want %q", what, got, want)
		}
	}
}
