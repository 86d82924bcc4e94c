package provision

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/dcos-go/dcos/pkg/cloud"
	clouds "github.com/dcos-go/dcos/pkg/cloud/account"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Perform makes a call. userData is used only by OpStart.
func Perform(ctx context.Context, p cloud.Provider, c Call, userData string) Answer {
	a := Answer{ID: c.ID}
	if ctx.Err() != nil {
		a.Err = &cloud.Error{Kind: cloud.Unreachable, Words: "the leader was too slow to ask the provider: check it with `dcos doctor`"}
		return a
	}
	ctx, retryAfter := clouds.WithRetryAfter(ctx)
	switch c.Op {
	case OpList:
		a.Listing, a.Err = p.List(ctx)
	case OpStart:
		a.Instance, a.Err = p.Start(ctx, cloud.Launch{Rental: c.Rental.ID, Type: c.Rental.Type, Zone: c.Rental.Zone, UserData: userData})
	case OpGrow:
		a.Err = p.Grow(ctx, c.Size)
	case OpTrim:
		a.Err = p.Trim(ctx)
	case OpStop:
		a.Err = stopAll(ctx, p, c)
	}
	if refusal := new(cloud.Error); errors.Is(a.Err, context.DeadlineExceeded) && !errors.As(a.Err, &refusal) {
		a.Err = fmt.Errorf("the provider did not answer within %.0f seconds: check its endpoint, and the network between it and the masters", CallTimeout.Seconds())
	}
	if e := refusalOf(a.Err); e != nil && retryAfter() > 0 {
		a.Err = &cloud.Error{Kind: e.Kind, Words: e.Words, RetryAfter: retryAfter()}
	}
	return a
}

func stopAll(ctx context.Context, p cloud.Provider, c Call) error {
	instances := []string{c.Instance}
	for _, r := range c.Wave {
		instances = append(instances, r.Instance)
	}
	if all, ok := p.(cloud.WaveStopper); ok {
		return all.StopAll(ctx, instances)
	}
	for _, id := range instances {
		if err := p.Stop(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// Check asks the provider of a pool, which need not be stored, whether the pool can work.
func (k *Provisioner) Check(ctx context.Context, v state.View, p *dcos.Pool) (cloud.Offer, error) {
	provider, err := k.open(v, p)
	if err != nil {
		return cloud.Offer{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, CallTimeout)
	defer cancel()
	return provider.Check(ctx)
}

// List returns the machines that the provider has for a pool, which need not be stored.
func (k *Provisioner) List(ctx context.Context, v state.View, p *dcos.Pool) (cloud.Listing, error) {
	a := k.perform(ctx, v, &session{pool: p}, Call{Op: OpList, Pool: p, Deadline: now().Add(CallTimeout)})
	return a.Listing, a.Err
}

// open returns a new provider. Its errors are definite refusals.
func (k *Provisioner) open(v state.View, p *dcos.Pool) (cloud.Provider, error) {
	cluster, _ := v.Cluster()
	conf := cloud.Config{Cluster: cluster.ID, Pool: p}
	if id := dcos.SecretID(p.Provider.Secret); id != "" {
		if _, ok := v.Secret(id); !ok {
			return nil, &cloud.Error{Kind: cloud.Login, Words: fmt.Sprintf("the secret %s with the login does not exist: store it with `dcos secret set %s`", id, id)}
		}
		var err error
		if conf.Secret, err = k.c.Secret(v, id); err != nil {
			return nil, unsent(cloud.Login, err)
		}
	}
	provider, err := k.c.Open(conf)
	if err != nil {
		return nil, unsent(cloud.Invalid, err)
	}
	return provider, nil
}

// unsent returns an error that came before any request as a definite refusal.
func unsent(kind cloud.Kind, err error) error {
	e := refusalOf(err)
	if e.Kind != cloud.Unsure {
		return e
	}
	return &cloud.Error{Kind: kind, Words: e.Words}
}

// session keeps the provider of a pool, and with it its login, while pool and secret stay the same.
type session struct {
	pool   *dcos.Pool
	secret dcos.Index

	mu       sync.Mutex
	provider cloud.Provider // guarded by mu; nil until it could be opened
}

func (s *session) open(k *Provisioner, v state.View) (_ cloud.Provider, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.provider == nil {
		s.provider, err = k.open(v, s.pool)
	}
	return s.provider, err
}

// perform makes a call with the provider of a session.
func (k *Provisioner) perform(ctx context.Context, v state.View, s *session, c Call) (a Answer) {
	defer func() {
		// An answer that breaks a vendor's library would otherwise end one leader after the other.
		if p := recover(); p != nil {
			a = Answer{ID: c.ID, Err: fmt.Errorf("the provider's answer could not be read (%.200v): check the pool's endpoint", p)}
		}
	}()
	provider, err := s.open(k, v)
	if err != nil {
		return Answer{ID: c.ID, Err: err}
	}
	userData := ""
	if c.Op == OpStart {
		if userData, err = k.c.UserData(v, c.Pool, c.Rental); err != nil {
			return Answer{ID: c.ID, Err: unsent(cloud.Invalid, err)}
		}
	}
	ctx, cancel := context.WithDeadline(ctx, c.Deadline.Std())
	defer cancel()
	return Perform(ctx, provider, c, userData)
}
