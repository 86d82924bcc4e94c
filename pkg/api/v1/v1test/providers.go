package v1test

import (
	"context"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
	"github.com/dcos-go/dcos/pkg/state"
)

// Accounts is a provider with the machines of each secret. The name of a secret may stand for a fault.
type Accounts map[string][]string

// Check implements endpoint.Providers.
func (a *Accounts) Check(ctx context.Context, _ state.View, p *dcos.Pool) (cloud.Offer, error) {
	switch p.Provider.Secret {
	case "/wrong":
		return cloud.Offer{}, &cloud.Error{Kind: cloud.Login, Words: "the keys are refused: store valid ones"}
	case "/hangs":
		<-ctx.Done()
		return cloud.Offer{}, ctx.Err()
	case "/panics":
		panic("index out of range")
	}
	small := dcos.MachineType{Name: "small", Size: resource.Set{CPUs: resource.Whole(4), Mem: resource.Whole(8192)}, Hourly: 1e6}
	return cloud.Offer{Types: []dcos.MachineType{small}, Present: len((*a)[p.Provider.Secret])}, nil
}

// List implements endpoint.Providers.
func (a *Accounts) List(_ context.Context, _ state.View, p *dcos.Pool) (out cloud.Listing, _ error) {
	for _, id := range (*a)[p.Provider.Secret] {
		out.Instances = append(out.Instances, cloud.Instance{ID: id})
	}
	return out, nil
}
