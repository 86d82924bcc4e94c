package capacity

import (
	"fmt"
	"iter"
	"net/http"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest/poolfile"
	"github.com/dcos-go/dcos/pkg/state"
)

// addPools adds the routes of pools.
func (s *server) addPools(rt *endpoint.Router) {
	rt.Get("pools", "/nodes", s.pools, endpoint.Lists[client.Pool]("List the pools of rented machines"))
	rt.Get("pools/{name}", "/nodes", s.pool, endpoint.Views[client.Pool]("Show a pool"))
	rt.Get("pools/{name}/file", "/", s.poolFile, endpoint.Views[client.PoolText]("Show a pool as a file"))
	rt.Post("pools/{name}/user-data", "/", s.poolUserData, endpoint.Shows[client.PoolUserData]("Make the user data for the machines of a group")).ChangesNoState() // no GET, since it hands out a token
	rt.Get("spending", "/nodes", s.spending, endpoint.Views[client.Spending]("Show what all pools cost together"))
	rt.Post("pools", "/", s.putPools, endpoint.Takes[client.PoolText, client.PoolChange]("Create or replace the pools of a file"))
	rt.Delete("pools/{name}", "/", s.removePool, endpoint.Shows[client.PoolChange]("Return the machines of a pool, and remove it",
		endpoint.FlagParam("forget", "Remove it at once, and leave its machines running at the provider.")))
	rt.Post("pools/{name}/machines/{id}/return", "/", s.returnMachine, endpoint.Shows[client.PoolChange]("Drain a rented machine, and return it"))
	rt.Put("pools/{name}/limit", "/", s.setSpendLimit, endpoint.Takes[client.SpendLimit, client.PoolChange]("Set what a pool may cost"))
	rt.Put("spending/limit", "/", s.setSpendLimit, endpoint.Takes[client.SpendLimit, client.PoolChange]("Set what all pools may cost together"))
}

func findPool(v state.View, name string) (*dcos.Pool, error) {
	p, ok := v.Pool(name)
	if !ok {
		return nil, fmt.Errorf("pool %.40q: %w; `dcos pool list` shows the pools", name, dcos.ErrNotFound)
	}
	return p, nil
}

// viewPool returns the state for a read, and the pool that the request names.
func (s *server) viewPool(w http.ResponseWriter, r *http.Request) (state.View, *dcos.Pool, error) {
	v, err := s.State.View(w, r)
	if err != nil {
		return v, nil, err
	}
	p, err := findPool(v, r.PathValue("name"))
	return v, p, err
}

func (s *server) pools(w http.ResponseWriter, r *http.Request) error {
	var rows *poolRows
	all := func(v state.View) iter.Seq[*dcos.Pool] {
		rows = s.poolRows(v, r)
		return v.Pools()
	}
	row := func(_ state.View, p *dcos.Pool) client.Pool { return rows.pool(p) }
	return endpoint.Page(s.Server, w, r, all, func(p *dcos.Pool) string { return p.Name }, row, map[string]api.Column[client.Pool]{
		"name":     endpoint.Text(func(p client.Pool) string { return p.Name }),
		"provider": endpoint.Text(func(p client.Pool) string { return p.Provider }),
		"state":    endpoint.Text(func(p client.Pool) string { return p.State }),
		"order":    endpoint.Number(func(p client.Pool) float64 { return float64(p.Order) }),
		"machines": endpoint.Number(func(p client.Pool) float64 { return float64(len(p.Machines)) }),
		"spent":    endpoint.Number(func(p client.Pool) float64 { return p.Spending.Spent }),
	})
}

func (s *server) pool(w http.ResponseWriter, r *http.Request) error {
	v, p, err := s.viewPool(w, r)
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, s.poolRows(v, r).pool(p))
	return nil
}

func (s *server) poolFile(w http.ResponseWriter, r *http.Request) error {
	_, p, err := s.viewPool(w, r)
	if err != nil {
		return err
	}
	file, err := poolfile.Write(p)
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, client.PoolText{Name: p.Name + ".yaml", Text: string(file)})
	return nil
}

func (s *server) poolUserData(w http.ResponseWriter, r *http.Request) error {
	if api.AsksForPast(r) {
		return fmt.Errorf("%w: t: there is only the present user data", dcos.ErrInvalid)
	}
	v, p, err := s.viewPool(w, r)
	switch {
	case err != nil:
		return err
	case !p.Provider.Grouped():
		return fmt.Errorf("%w: pool %s needs no user data from you: only Auto Scaling groups and scale sets do", dcos.ErrConflict, p.Name)
	case s.PoolUserData == nil:
		return errNoProviders
	}
	data, err := s.PoolUserData(v, p)
	if err != nil {
		return err
	}
	w.Header().Set("Cache-Control", "no-store")
	api.WriteJSON(w, http.StatusOK, client.PoolUserData{Text: data})
	return nil
}

func (s *server) spending(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	api.WriteJSON(w, http.StatusOK, SpendingRow(v, v.Purse(state.AllPools, s.TimeOf(v, r))))
	return nil
}
