package state

import (
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/sim/sizetest"
)

func teamCluster(t *testing.T, level uint64) *cluster {
	t.Helper()
	c := secretCluster(t, level)
	c.must(PutMaster{Master: dcos.Master{ID: 7, Name: "m7", Level: stockLevel}})
	for _, name := range []string{"shop", "blog"} {
		c.must(CreateTeam{Users: ChangeUserGroup{Name: name}})
	}
	return c
}

// unchecked commits a user's command without checking the whole state, for thousands in a row.
func (c *cluster) unchecked(cmd Command) Item {
	c.t.Helper()
	c.index++
	_, res, err := c.s.Apply(c.index, EncodeEntry(c.now, encode(c.t, Proposal{Principal: "ann", Commands: []Command{cmd}})))
	if err != nil {
		c.t.Fatal(err)
	}
	return res[0].Items[0]
}

// runIn gives each run an id of another second: among tens of thousands of one second, some are alike.
func (c *cluster) runIn(id string) StartRun {
	return StartRun{ID: dcos.NewRunID(epoch0.Add(time.Duration(c.index)*time.Second), id), Work: &dcos.Work{Task: testApp(id, 1)}}
}

func TestTeamLeavesOthersAShareOfEveryStock(t *testing.T) {
	t.Parallel()
	withPorts := func(id string, ports ...dcos.PortDef) Command {
		a := testApp(id, 0)
		a.Ports = ports
		return PutApp{App: a}
	}
	for name, k := range map[string]struct {
		fit  int
		take func(c *cluster, id string) Command
	}{
		"secrets": {4167, func(_ *cluster, id string) Command { return SetSecret{ID: dcos.SecretID(id), Sealed: []byte{1}} }},
		"bytes": {426, func(_ *cluster, id string) Command {
			return SetSecret{ID: dcos.SecretID(id), Sealed: make([]byte, dcos.MaxSecretBytes)}
		}},
		"deployments": {42, func(_ *cluster, id string) Command {
			return StartGroupDeployment{Group: RootGroup, Actions: ActionList{putAction(1, Definition{App: new(testApp(id, 1))})}}
		}},
		"groups": {41, func(_ *cluster, id string) Command {
			start := StartGroupDeployment{Group: dcos.AppID(id)}
			for i := range 100 {
				start.Actions = append(start.Actions, putAction(1, Definition{Group: &Group{ID: dcos.AppID(fmt.Sprint(id, "/", i))}}))
			}
			return start
		}},
		"origins": {16, func(_ *cluster, id string) Command {
			record := RecordSource{Source: Source{Name: "files"}}
			for i := range 5000 {
				record.Made = append(record.Made, Target{KindApp, dcos.AppID(fmt.Sprint(id, "/", i))})
			}
			return record
		}},
		"runs": {41667, func(c *cluster, id string) Command {
			if t := c.s.View().t; t.jobs.active.Len() == t.mostRuns() {
				c.must(RaiseLevel{Level: stockLevel})
			}
			return c.runIn(id)
		}},
		"sizes": {4167, func(_ *cluster, id string) Command {
			return SetGroupRightsize{Group: dcos.AppID(id), Rightsize: dcos.RightsizeOff}
		}},
		"series": {4167, func(_ *cluster, id string) Command {
			return PutBackups{Series: dcos.BackupSeries{ID: id, Of: dcos.AppID(id), App: new(testApp(id, 1)), Keep: 1, Stopped: true}}
		}},
		"ports":     {41, func(_ *cluster, id string) Command { return withPorts(id, make([]dcos.PortDef, 100)...) }},
		"addresses": {6, func(_ *cluster, id string) Command { return PutApp{App: overlayApp(id, 100_000, "n")} }},
		"apps":      {41_667, func(_ *cluster, id string) Command { return withPorts(id) }},
		"vips": {6, func(c *cluster, id string) Command {
			c.must(SetVIPRange{Range: "198.18.0.0/28"})
			return withPorts(id, dcos.PortDef{Labels: map[string]string{"VIP_0": id + ":80"}})
		}},
		"volumes that are only asked for": {10, func(_ *cluster, id string) Command {
			a := testApp(id, 10_000)
			a.Container = &dcos.Container{Volumes: []dcos.VolumeMount{{ContainerPath: "data", Persistent: &dcos.PersistentVolume{Size: 1000}}}}
			return PutApp{App: a}
		}},
		"moves": {14, func(c *cluster, id string) Command {
			app, home := dcos.AppID(id), dcos.NewReservationID(dcos.AppID(id), "task")
			c.must(Reserve{Reservation: dcos.Reservation{ID: home, Node: "n1", Role: dcos.DefaultRole, App: app, Resources: resource.Set{Disk: 10}}})
			c.must(CreateVolume{Volume: dcos.Volume{ID: dcos.NewVolumeID(app, "data", "task"), Reservation: home, Path: "data", Size: 10}})
			return MoveVolumes{Home: home, To: "n2"}
		}},
	} {
		if k.fit > sizetest.Pick(5000, k.fit) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := teamCluster(t, stockLevel-1) // which fills faster
			c.do(PutNode{Node: testNode("n1")}, PutNode{Node: testNode("n2")})
			take := func(id string) error { return c.unchecked(k.take(c, id)).Err }
			for i := range k.fit {
				if i == k.fit-1 {
					c.must(RaiseLevel{Level: stockLevel})
				}
				if err := take(fmt.Sprint("/shop/a", i)); err != nil {
					t.Fatal(err)
				}
			}
			if err := take("/shop/more"); !errors.Is(err, ErrShare) {
				t.Errorf("beyond the share: %v", err)
			}
			if err := errors.Join(take("/blog/a"), take("/other/a")); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestTeamKeepsItsPartWhateverOtherTeamsTake(t *testing.T) {
	t.Parallel()
	c, held := secretCluster(t, stockLevel), map[dcos.AppID]int{}
	for i := range 9 {
		c.must(CreateTeam{Users: ChangeUserGroup{Name: fmt.Sprint("t", i)}})
	}
	s := Stock{Total: 100, Held: maps.All(held)}
	for team := range c.s.View().Teams() {
		for id := team.Group(); s.Bound < s.Total && c.s.View().CheckShare(s, id, 1) == nil; s.Bound++ {
			held[id]++
		}
		if held[team.Group()] < 5 || s.Bound > 95 {
			t.Fatalf("want 5 for each team, and 5 left: %v", held)
		}
	}
}

func TestTeamSharesBeginWithTheirLevelAndLetATeamShrink(t *testing.T) {
	t.Parallel()
	c := teamCluster(t, stockLevel-1)
	deploy := func(i int) StartGroupDeployment {
		return StartGroupDeployment{Group: "/shop", Actions: ActionList{putAction(1, Definition{App: new(testApp(fmt.Sprint("/shop/a", i), 1))})}}
	}
	var last Item
	for i := range 60 {
		last = c.must(deploy(i))
	}
	c.must(RaiseLevel{Level: stockLevel})
	next := deploy(60)
	c.refuse(ErrShare, next)
	next.Force, next.Rivals = true, []Rival{{ID: last.Deployment, Begun: 1}}
	c.must(next)
}

func TestTeamPushesOnlyItsOwnPastOutOfHistories(t *testing.T) {
	t.Parallel()
	for _, level := range []uint64{stockLevel - 1, stockLevel} {
		c := teamCluster(t, level)
		deploy := func(ids ...dcos.AppID) dcos.DeploymentID {
			start := StartGroupDeployment{Group: RootGroup}
			for _, id := range ids {
				start.Actions = append(start.Actions, putAction(1, Definition{Group: &Group{ID: id}}))
			}
			return c.unchecked(start).Deployment
		}
		run := func(id string) dcos.RunID {
			start := c.runIn(id)
			c.now++
			c.unchecked(start)
			c.unchecked(StopRun{ID: start.ID})
			if r, _ := c.s.View().Run(start.ID); !r.Ended() {
				end := AdvanceRun{ID: r.ID, Revision: r.Revision}
				for _, k := range c.tasks(r.App) {
					end.Close = append(end.Close, k.ID)
				}
				c.unchecked(end)
			}
			return start.ID
		}
		behindAGap, _, theirs, theirRun := deploy("/blog/g"), deploy("/shop/g", "/blog/g"), deploy("/blog/g"), run("/blog/r")
		for i := range max(maxGroupHistory, MaxEndedRuns) {
			deploy("/shop/g")
			run(fmt.Sprint("/shop/r", i))
		}
		v := c.s.View()
		_, gap := v.GroupDeployment(behindAGap)
		_, deployment := v.GroupDeployment(theirs)
		_, ran := v.Run(theirRun)
		if want, n := level == stockLevel, len(v.GroupDeployments()); gap || deployment != want || ran != want || n != maxGroupHistory {
			t.Errorf("level %d keeps %d deployments; blog's: %t, one behind a gap: %t, its run: %t", level, n, deployment, gap, ran)
		}
	}
}
