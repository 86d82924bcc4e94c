package state

import (
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TablePrices holds the operator's price list, if there is one.
const TablePrices Table = 50

const pricesKey = "prices"

var priceRows = plain[dcos.PriceList]{table: TablePrices, name: "prices", key: func(*dcos.PriceList) string { return pricesKey }}

var priceObject = object{
	rows: priceRows.kind(),
	commands: []*command{
		define(320, "put-prices", (*txn).putPrices, func(PutPrices) string { return pricesKey }).since(4),
		define(321, "remove-prices", (*txn).removePrices, func(RemovePrices) string { return pricesKey }).since(4),
	},
}

// PutPrices replaces the price list.
type PutPrices struct {
	List dcos.PriceList `cbor:"1,keyasint"`
}

// RemovePrices removes the price list, so that the built-in one applies.
type RemovePrices struct{}

func (PutPrices) isCommand()    {}
func (RemovePrices) isCommand() {}

// Prices returns the operator's price list, if there is one.
func (v View) Prices() (*dcos.PriceList, bool) { return priceRows.in(v.t).Get(pricesKey) }

func (x *txn) putPrices(c PutPrices) error {
	if err := c.List.Check(); err != nil {
		return err
	}
	priceRows.put(x, &dcos.PriceList{Currency: c.List.Currency, Types: slices.Clone(c.List.Types)})
	return nil
}

func (x *txn) removePrices(RemovePrices) error {
	return priceRows.removeOrFail(x, pricesKey, "price list")
}
