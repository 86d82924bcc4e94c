package capacity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/manifest"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/state"
)

// checkTimeout is how long the providers of a file have to answer. Together with the proposal that
// follows, it is less than a master waits for the leader.
const checkTimeout = 25 * time.Second

var errNoProviders = fmt.Errorf("%w: this master cannot rent machines", dcos.ErrUnavailable)

// putPools stores all pools of a file, or none.
func (s *server) putPools(w http.ResponseWriter, r *http.Request) error {
	var in client.PoolText
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	file, err := poolfile.Read(fmt.Sprintf("%.200s", cmp.Or(in.Name, "file")), []byte(in.Text))
	if err != nil {
		return err
	}
	// A pool admits machines, runs a program on the masters, and sends any secret to its endpoint.
	if who := api.PrincipalOf(r.Context()); auth.MayGrant(who, auth.System().Grants) != nil {
		return fmt.Errorf("%w: adding or changing a pool takes the grant /=full, which %s does not have", dcos.ErrDenied, who.ID)
	}
	v, err := s.State.Checked(r, func(v state.View) error { return v.CheckLevel(state.PutPool{}) })
	if err != nil {
		return err
	}
	pools, warnings, err := s.checkPools(r.Context(), v, file.Pools, in.Adopt)
	if err != nil {
		return err
	}
	return s.changePools(w, r, func(c *poolChange) error {
		if file.Limit != nil {
			c.setLimitForAll(*file.Limit)
		}
		for _, p := range pools {
			c.put(p)
		}
		c.Warnings = slices.Concat(c.Warnings, warnings)
		return nil
	})
}

// checkPools asks all providers at the same time, and returns the complete pools or all problems.
func (s *server) checkPools(ctx context.Context, v state.View, drafts []*poolfile.Draft, adopt bool) (pools []*dcos.Pool, warnings []string, err error) {
	if s.Providers == nil && len(drafts) > 0 {
		return nil, nil, errNoProviders
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	checks := make([]poolCheck, len(drafts))
	var group sync.WaitGroup
	for i, d := range drafts {
		checks[i] = poolCheck{Providers: s.Providers, v: v, draft: d, adopt: adopt}
		group.Go(func() { checks[i].run(ctx) })
	}
	group.Wait()
	var problems manifest.Problems
	for _, c := range checks {
		pools, warnings, problems = append(pools, c.pool), append(warnings, c.warnings...), append(problems, c.problems...)
	}
	if len(problems) > 0 {
		return nil, nil, problems
	}
	return pools, warnings, nil
}

// poolCheck tries one pool with its provider. It ends with a pool or with problems.
type poolCheck struct {
	endpoint.Providers
	v     state.View
	draft *poolfile.Draft
	adopt bool

	pool     *dcos.Pool
	warnings []string
	problems manifest.Problems
}

func (c *poolCheck) refuse(field, format string, args ...any) {
	c.problems = append(c.problems, c.draft.Problem(field, format, args...))
}

func (c *poolCheck) refusedBy(ctx context.Context, err error) {
	if ctx.Err() != nil {
		c.refuse("", "its provider did not answer within %.0f seconds: check its endpoint or program, and the network between it and the masters", checkTimeout.Seconds())
		return
	}
	c.refuse("", "%v", err)
}

// keepToLevel leaves out what the cluster cannot store before its upgrade is finished.
func (c *poolCheck) keepToLevel() {
	for i := range c.pool.Types {
		if t := &c.pool.Types[i]; t.Burstable && c.v.CheckLevel(state.PutPool{Pool: *c.pool}) != nil {
			t.Burstable = false
			c.warnings = append(c.warnings, "pool "+c.pool.Name+": for now the nodes of "+t.Name+" offer all their CPUs: add the pool again when the upgrade is finished")
		}
	}
}

func (c *poolCheck) run(ctx context.Context) {
	defer func() {
		if p := recover(); p != nil { // of a vendor's library; in this goroutine it would end the master
			c.refuse("", "its provider's answer could not be read (%.200v): check the endpoint", p)
		}
	}()
	offer, err := c.Check(ctx, c.v, &c.draft.Pool)
	if err != nil {
		c.refusedBy(ctx, err)
		return
	}
	if _, own := c.v.Prices(); !own {
		c.draft.PricesFor = cost.BuiltInRegion
	}
	if c.pool, c.warnings, err = c.draft.Complete(offer, cost.PricesOf(c.v)); err != nil {
		if !errors.As(err, &c.problems) {
			c.refuse("", "%v", err)
		}
		return
	}
	c.keepToLevel()
	old, had := c.v.Pool(c.pool.Name)
	moved := !had || old.Source() != c.pool.Source() || changedLogin(old, c.pool) != ""
	switch machines := c.v.Machines(c.pool.Name); {
	case !moved:
	case machines > 0 && old.Source() == c.pool.Source():
		c.keepsSight(ctx, changedLogin(old, c.pool))
	case machines > 0: // the state refuses it
	case offer.Present > 0 && !c.adopt:
		c.refuse("", "%s has %s already, which would become the pool's: dcos terminates those that do not join or are not needed. If that is what you want, repeat with --adopt",
			c.pool.Source(), english.Count(offer.Present, "machine"))
	case offer.Present > 0:
		c.warnings = append(c.warnings, fmt.Sprintf("pool %s: it is given %s; those that do not join or are not needed are terminated", c.pool.Name, english.Count(offer.Present, "machine")))
	}
}

// changedLogin returns the changed field by which a pool may have come to another account, or "".
func changedLogin(old, p *dcos.Pool) string {
	before, after := old.Provider.Command, p.Provider.Command
	switch {
	case old.Provider.Secret != p.Provider.Secret:
		return "/secret"
	case before != nil && after != nil && !maps.Equal(before.Options, after.Options):
		return "/command/options"
	}
	return ""
}

// keepsSight refuses a pool whose provider no longer lists the machines that are known to exist.
// Others may have ended, so they only cause a warning.
func (c *poolCheck) keepsSight(ctx context.Context, field string) {
	list, err := c.List(ctx, c.v, c.pool)
	if err != nil {
		c.refusedBy(ctx, err)
		return
	}
	listed := map[string]bool{}
	for _, m := range list.Instances {
		listed[m.ID] = true
	}
	var missing, unsure []string
	for r := range c.v.RentalsOf(c.pool.Name) {
		switch n, isNode := c.v.NodeOfRental(r); {
		case listed[r.Instance]:
		case r.Phase == dcos.RentalStarting || isNode && n.State == dcos.NodeActive && r.Phase != dcos.RentalReturning:
			missing = append(missing, cmp.Or(r.Instance, r.ID))
		default:
			unsure = append(unsure, cmp.Or(r.Instance, r.ID))
		}
	}
	if len(missing) > 0 {
		c.refuse(field, "with this change the provider does not list %s, so dcos could not return %s. For another account, add a pool with another name and remove this one; "+
			"for machines that were just started, try again in a minute", english.First(8, missing), english.Plural(len(missing), "it", "them"))
	} else if len(unsure) > 0 {
		c.warnings = append(c.warnings, fmt.Sprintf("pool %s: the provider does not list %s; if the account has changed, look for machines in the old one", c.pool.Name, english.First(8, unsure)))
	}
}
