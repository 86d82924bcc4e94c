package capacity

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/capacity/cost"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) addPrices(rt *endpoint.Router) {
	const pattern = "prices"
	rt.Get(pattern, "/nodes", s.prices, endpoint.Shows[client.Prices]("Show the price list"))
	rt.Put(pattern, "/nodes", s.setPrices, endpoint.Does("Replace the price list", (*client.PriceSheet)(nil)))
	rt.Delete(pattern, "/nodes", s.resetPrices, endpoint.Does("Go back to the built-in price list", nil))
}

func (s *server) prices(w http.ResponseWriter, _ *http.Request) error {
	v := s.State.Feed.View()
	_, own := v.Prices()
	list := cost.PricesOf(v)
	out := client.Prices{BuiltIn: !own, Currency: list.Currency}
	for _, t := range list.Types {
		out.Types = append(out.Types, typeRow(t))
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func typeRow(t dcos.MachineType) client.MachineType {
	return client.MachineType{Name: t.Name, CPUs: t.Size.CPUs.Float(), GiB: t.Size.Mem.Float() / 1024, GPUs: t.Size.GPUs, Hourly: float64(t.Hourly) / 1e6}
}

// warnOfCurrency warns if the prices and limits of pools get another currency.
func warnOfCurrency(w http.ResponseWriter, v state.View, currency string) {
	if old := cost.PricesOf(v).Currency; v.HasPools() && !strings.EqualFold(old, currency) {
		api.Warn(w, fmt.Sprintf("the prices, limits and spending of pools are not converted from %s to %s: add the pools again with new figures", old, currency))
	}
}

func (s *server) setPrices(w http.ResponseWriter, r *http.Request) error {
	var in client.PriceSheet
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	list, err := cost.Read([]byte(in.CSV))
	if err != nil {
		return err
	}
	if list.Currency != "" && in.Currency != "" && !strings.EqualFold(list.Currency, in.Currency) {
		return fmt.Errorf("%w: the price list is in %.20s, not in %.20s: name the currency once", dcos.ErrInvalid, list.Currency, in.Currency)
	}
	v := s.State.Feed.View()
	list.Currency = cmp.Or(list.Currency, in.Currency, cost.PricesOf(v).Currency)
	warnOfCurrency(w, v, list.Currency)
	return s.Change(w, r, state.PutPrices{List: *list}, fmt.Sprintf("replace %s by one with %s", priceWords(v), typeWords(list)))
}

func (s *server) resetPrices(w http.ResponseWriter, r *http.Request) error {
	v := s.State.Feed.View()
	if _, own := v.Prices(); !own {
		return fmt.Errorf("%w: there is no price list of your own: the built-in one applies already", dcos.ErrNotFound)
	}
	warnOfCurrency(w, v, cost.BuiltIn().Currency)
	return s.Change(w, r, state.RemovePrices{}, fmt.Sprintf("replace %s by the built-in one", priceWords(v)))
}

func priceWords(v state.View) string {
	if list, own := v.Prices(); own {
		return "your price list with " + typeWords(list)
	}
	return "the built-in price list"
}

func typeWords(l *dcos.PriceList) string {
	return fmt.Sprintf("%s of machine in %s", english.Count(len(l.Types), "type"), l.Currency)
}
