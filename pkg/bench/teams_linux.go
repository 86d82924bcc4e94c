package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
)

// The size of each team. With 50,000 tasks there are 200 teams and 1,000 users.
const (
	teamMembers   = 5
	teamApps      = 5
	teamInstances = 50
	teamPassword  = "a password for benchmarks"
)

// teamSpeed measures what a member of a team pays for the other teams. The cluster of comparison
// has one team. Neither has agents, so their tasks wait.
func teamSpeed(ctx context.Context, b *bench) (out []figure, err error) {
	teams := max(2, b.tasks/(teamApps*teamInstances))
	var admin loadClient
	var members []loadClient
	for _, n := range []int{teams, 1} {
		var g *group
		if g, err = b.cluster(ctx, 1); err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, g.end()) }()
		admin = g.loadClient(g.masters[0], readers)
		member := admin
		if member.token, err = b.addTeams(ctx, g.masters[0].client, n); err != nil {
			return nil, err
		}
		members = append(members, member)
	}
	among := fmt.Sprintf("a member of one of %d teams, with %d users and %d tasks in all, against ", teams, teams*teamMembers, teams*teamApps*teamInstances)
	read, err := b.slowdown(ctx, "/service/marathon/v2/apps//team0/idle", members[0], admin)
	if err != nil {
		return nil, err
	}
	list, err := b.slowdown(ctx, "/dcos/v1/tasks?limit=50", members[0], members[1])
	if err != nil {
		return nil, err
	}
	return []figure{
		summarize("team-read-app", read, among+"the administrator of a cluster with one team"),
		summarize("team-list", list, among+"a member of a cluster's only team"),
	}, nil
}

// addTeams returns the token of a member of the first team.
func (b *bench) addTeams(ctx context.Context, api *client.Client, n int) (string, error) {
	b.say("%d teams", n)
	for i := range n {
		if err := addTeam(ctx, api, fmt.Sprint("team", i)); err != nil {
			return "", fmt.Errorf("create team %d: %w", i, err)
		}
	}
	err := await(ctx, "the teams' tasks", 200*time.Millisecond, nil, func() (bool, error) {
		tasks, err := api.Tasks(ctx, client.Query{Limit: 1})
		return tasks.Total == n*teamApps*teamInstances, err
	})
	if err != nil {
		return "", err
	}
	return api.Login(ctx, "team0-0", teamPassword)
}

func addTeam(ctx context.Context, api *client.Client, name string) error {
	team := client.TeamSettings{Name: name}
	for i := range teamMembers {
		u, err := api.CreateUser(ctx, client.User{ID: fmt.Sprint(name, "-", i), Password: teamPassword})
		if err != nil {
			return err
		}
		team.Members = append(team.Members, u.ID)
	}
	if err := api.CreateTeam(ctx, team); err != nil {
		return err
	}
	const app = `{"id":"/%s/%v","cmd":"exec serve","instances":%d,"env":{"A":"1","B":"2"},"labels":{"x":"y"}}`
	_, err := api.CreateApp(ctx, fmt.Appendf(nil, app, name, "idle", 0))
	for i := 0; err == nil && i < teamApps; i++ {
		_, err = api.CreateApp(ctx, fmt.Appendf(nil, app, name, i, teamInstances))
	}
	return err
}

// slowdown returns, for each round, how many times as long a read takes one client as another.
func (b *bench) slowdown(ctx context.Context, path string, measured, base loadClient) (ratios []float64, _ error) {
	for range b.rounds {
		var rates [2]float64
		for _, i := range []int{0, 1, 1, 0} { // so that a drift of the machine hits both alike
			got, err := []loadClient{measured, base}[i].run(ctx, b.window/8, func(int64) request { return request{method: "GET", path: path} })
			if err == nil && got.bad > 0 {
				err = errors.New(got.first)
			}
			if err != nil {
				return nil, fmt.Errorf("read %s: %w", path, err)
			}
			rates[i] += float64(got.good) / got.took.Seconds()
		}
		ratios = append(ratios, rates[1]/rates[0])
	}
	return ratios, nil
}
