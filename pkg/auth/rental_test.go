package auth

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const vmID = "02aab8a4-74ef-476e-8182-f6d2ba4166a6"

// renting is a join server with the pools "burst" and "set", which is a group.
type renting struct {
	*joins
	mu      sync.Mutex
	notices []int64 // guarded by mu, like the rentals
}

func serveRenting(t *testing.T) *renting {
	t.Helper()
	r := &renting{}
	r.joins = serveJoins(t, JoinConfig{
		Claim: func(_ context.Context, rental string, id dcos.Identity, _ JoinRequest) error {
			r.change(rental, func(row *dcos.Rental) { row.Node = dcos.NodeID(id.ID) })
			return nil
		},
		Notice: func(_ context.Context, _ dcos.Identity, millis int64) error {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.notices = append(r.notices, millis)
			return nil
		},
		Roster: func(context.Context) (Roster, error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			return r.rows, nil
		},
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rows.pools = []*dcos.Pool{{Name: "burst"}, {Name: "set", Provider: dcos.Provider{Azure: &dcos.AzureProvider{}}}}
	r.rows.rentals = map[string][]*dcos.Rental{
		"burst": {{ID: "a", Pool: "burst", Phase: dcos.RentalAsked, AskedAt: 1}, {ID: "b", Pool: "burst", Phase: dcos.RentalStarting, Instance: "i-b"}},
		"set":   {{ID: "c", Pool: "set", Phase: dcos.RentalAsked}, {ID: "d", Pool: "set", Phase: dcos.RentalStarting, Instance: "7", Aliases: []string{vmID}}},
	}
	return r
}

func (r *renting) change(id string, edit func(*dcos.Rental)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, all := range r.rows.rentals {
		for _, row := range all {
			if row.ID == id {
				edit(row)
			}
		}
	}
}

// token returns a pool's token as a machine reads it.
func (r *renting) token(t *testing.T, pool string, rental *dcos.Rental) Token {
	t.Helper()
	made, err := r.secrets.PoolToken(pool, rental)
	if err != nil {
		t.Fatal(err)
	}
	read, err := ParseToken(made.Reveal())
	if err != nil || !read.Rented() {
		t.Fatalf("%v is not read as the token of a pool: %v", made, err)
	}
	return read
}

func newMachine(seed, instance string) Joining {
	return Joining{Role: dcos.RoleAgent, ID: string(dcos.TransientID(seed)), Seed: seed, Instance: instance}
}

func (r *renting) joinIs(t *testing.T, want error, what string, token Token, j Joining) *Joined {
	t.Helper()
	got, err := Join(t.Context(), r.addr, token, j)
	if !errors.Is(err, want) {
		t.Fatalf("%s: %v, want %v", what, err, want)
	}
	return got
}

func TestCloudTheTokenOfARentalAdmitsOneAgentWhileItWaits(t *testing.T) {
	t.Parallel()
	r := serveRenting(t)
	token, first := r.token(t, "burst", &dcos.Rental{ID: "a", AskedAt: 1}), newMachine("first", "")
	r.joinIs(t, dcos.ErrDenied, "a master", token, Joining{Role: dcos.RoleMaster, ID: dcos.MasterIdentity("c1", 2).ID, Seed: "first"})
	r.joinIs(t, dcos.ErrDenied, "the id of a member", token, Joining{Role: dcos.RoleAgent, ID: "old", Seed: "first"})
	r.joinIs(t, dcos.ErrDenied, "an id without a seed", token, newMachine("", ""))
	r.joinIs(t, dcos.ErrDenied, "the same rental id at another time", r.token(t, "burst", &dcos.Rental{ID: "a", AskedAt: 2}), first)
	r.joinIs(t, dcos.ErrDenied, "a group's token for a pool that is none", r.token(t, "burst", nil), newMachine("first", "i-b"))
	r.joinIs(t, dcos.ErrDenied, "a token of no pool", r.token(t, "", nil), first)
	other := r.token(t, "burst", &dcos.Rental{ID: "b"})
	r.joinIs(t, dcos.ErrDenied, "another rental's secret", Token{id: token.id, secret: other.secret, ca: token.ca}, first)

	if got := r.joinIs(t, nil, "the machine", token, first); got.ClusterKeys != nil {
		t.Error("it has got the cluster's keys")
	}
	r.joinIs(t, nil, "the machine, which has missed the answer", token, first)
	r.joinIs(t, dcos.ErrDenied, "a second machine", token, newMachine("second", ""))
	r.joinIs(t, dcos.ErrDenied, "a second machine with the first one's id", token, Joining{Role: dcos.RoleAgent, ID: first.ID, Seed: "second"})
	r.joinIs(t, dcos.ErrDenied, "its id with a lasting token", r.rows.addToken(t, dcos.RoleAgent, r.secrets), first)
	for _, phase := range []dcos.RentalPhase{dcos.RentalRunning, dcos.RentalLeaving, dcos.RentalReturning} {
		r.change("a", func(row *dcos.Rental) { row.Phase = phase })
		r.joinIs(t, dcos.ErrDenied, "the machine when it is "+string(phase), token, first)
	}
}

func TestCloudTheTokenOfAGroupAdmitsEachListedInstanceOnce(t *testing.T) {
	t.Parallel()
	r := serveRenting(t)
	token := r.token(t, "set", nil)
	for _, instance := range []string{"", "8", "i-b"} {
		r.joinIs(t, dcos.ErrUnavailable, "instance "+instance, token, newMachine("first", instance))
	}
	for _, instance := range []string{vmID, "7", "A4B8AA02-EF74-6E47-8182-F6D2BA4166A6"} {
		r.joinIs(t, nil, "instance "+instance, token, newMachine("first", instance))
	}
	r.joinIs(t, dcos.ErrDenied, "a second machine", token, newMachine("second", vmID))
	r.change("c", func(row *dcos.Rental) { row.Instance = "8" })
	r.joinIs(t, nil, "an instance that is listed now", token, newMachine("second", "8"))
}

func TestANoticeNeedsTheCertificateOfAMember(t *testing.T) {
	t.Parallel()
	r := serveRenting(t)
	got := r.joinIs(t, nil, "the machine", r.token(t, "burst", &dcos.Rental{ID: "b"}), newMachine("first", ""))
	if err := Notice(t.Context(), r.addr, got.Credentials, time.Minute); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("before it is a node: %v", err)
	}
	r.mu.Lock()
	r.rows.nodes[dcos.TransientID("first")] = &dcos.Node{}
	r.mu.Unlock()
	if err := Notice(t.Context(), r.addr, got.Credentials, time.Minute); err != nil {
		t.Fatal(err)
	}
	lasting := r.rows.addToken(t, dcos.RoleAgent, r.secrets)
	req := JoinRequest{Version: joinVersion, Role: dcos.RoleAgent, ID: "new", Token: lasting.id, Secret: lasting.secret, Notice: new(int64(1))}
	if _, err := AdmitJoin(r.rows, "c1", req, dcos.Identity{}); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("with a token: %v", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.notices) != 1 || r.notices[0] != 60_000 {
		t.Errorf("notices %v, want one of a minute", r.notices)
	}
}

func TestCloudNoMachineOfAGroupJoinsAsAnother(t *testing.T) {
	t.Parallel()
	r := serveRenting(t)
	token, machine := r.token(t, "set", nil), newMachine("first", "7")
	at := func(id, address string) { r.change(id, func(row *dcos.Rental) { row.Addresses = []string{address} }) }
	at("c", "127.0.0.1")
	at("d", "127.0.0.2")
	r.joinIs(t, dcos.ErrUnavailable, "from its neighbour's address", token, machine)
	at("d", "127.0.0.1")
	r.joinIs(t, nil, "from an address that was reused", token, machine)
	at("c", "127.0.0.3")
	at("d", "127.0.0.2")
	r.joinIs(t, nil, "through a NAT", token, machine)
}
