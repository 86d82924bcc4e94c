package cost

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/resource"
)

// MaxFile is the size of the largest price list, in bytes.
const MaxFile = 1 << 20

// The columns of a price list.
const (
	columnName = iota
	columnCPUs
	columnMem
	columnPrice
	columnGPUs
	columnCurrency
)

func priceColumns() []input.Column {
	return []input.Column{
		columnName:     {Names: []string{"name", "type", "instance_type"}},
		columnCPUs:     {Names: []string{"cpus", "cpu", "vcpus", "vcpu", "cores"}},
		columnMem:      {Names: []string{"mem_gib", "memory_gib", "ram_gib", "mem_gb", "memory_gb", "ram_gb"}},
		columnPrice:    {Names: []string{"price_per_hour", "price_hour", "hourly", "hourly_price"}},
		columnGPUs:     {Names: []string{"gpus", "gpu"}, Optional: true},
		columnCurrency: {Names: []string{"currency"}, Optional: true},
	}
}

// Read reads a price list from a sheet with the columns name, cpus, mem_gib and price_per_hour,
// and perhaps gpus and currency. The currency is "" if the sheet names none; the list passes
// dcos.PriceList.Check once it has one. All errors are dcos.ErrInvalid.
func Read(file []byte) (*dcos.PriceList, error) {
	list, err := read(file)
	if err != nil {
		return nil, fmt.Errorf("%w: price list: %w", dcos.ErrInvalid, err)
	}
	named := dcos.PriceList{Currency: "any", Types: list.Types}
	return list, named.Check()
}

func read(file []byte) (*dcos.PriceList, error) {
	if len(file) > MaxFile {
		return nil, fmt.Errorf("it is larger than %d MiB: keep only the types of machine that matter", MaxFile>>20)
	}
	s, err := input.ReadSheet(file)
	if err != nil {
		return nil, err
	}
	columns := priceColumns()
	at, rows, err := s.Columns(columns...)
	if err != nil {
		return nil, err
	}
	r := reader{sheet: s, columns: columns, at: at, list: &dcos.PriceList{}}
	for _, row := range rows {
		if err := r.add(row); err != nil {
			return nil, fmt.Errorf("line %d: %w", row.Line, err)
		}
	}
	if len(r.list.Types) == 0 {
		return nil, errors.New("it has no rows below the names of the columns")
	}
	return r.list, nil
}

type reader struct {
	sheet   *input.Sheet
	columns []input.Column
	at      []int
	list    *dcos.PriceList
}

func (r *reader) add(row input.Row) error {
	name := strings.TrimPrefix(row.Cell(r.at[columnName]), "'") // what keeps a spreadsheet from taking it for a formula
	if h := input.Heading(name); h == "total" || h == "sum" {
		return nil
	}
	var n [columnCurrency]float64
	for column := columnCPUs; column <= columnGPUs; column++ {
		var err error
		if n[column], err = r.number(row, column); err != nil {
			return fmt.Errorf("%s: %w", r.columns[column].Names[0], err)
		}
	}
	if name == "" {
		return errors.New("name: the cell is empty")
	}
	size := resource.Set{
		CPUs: resource.Scalar(math.Round(n[columnCPUs] * 1000)), Mem: resource.Scalar(math.Round(n[columnMem] * 1024 * 1000)), GPUs: int64(n[columnGPUs]),
	}
	r.list.Types = append(r.list.Types, dcos.MachineType{Name: name, Size: size, Hourly: int64(math.Round(n[columnPrice] * 1e6))})
	return r.currency(row.Cell(r.at[columnCurrency]))
}

func (r *reader) number(row input.Row, column int) (float64, error) {
	cell := row.Cell(r.at[column])
	if column == columnGPUs && cell == "" {
		return 0, nil
	}
	for sign, currency := range map[string]string{"$": "USD", "€": "EUR", "£": "GBP"} {
		if bare := strings.Trim(cell, sign); column == columnPrice && bare != cell {
			if cell = strings.TrimSpace(bare); r.at[columnCurrency] >= 0 {
				continue // many currencies share the dollar's sign
			}
			if err := r.currency(currency); err != nil {
				return 0, err
			}
		}
	}
	n, err := r.sheet.Number(cell)
	switch {
	case err != nil:
		return 0, err
	case column == columnGPUs && (n != math.Trunc(n) || n < 0):
		return 0, fmt.Errorf("expected a whole number, got %v", n)
	case n > dcos.MaxHourly || n <= 0 && column != columnGPUs:
		return 0, fmt.Errorf("expected a number above 0 and up to %d, got %v", int64(dcos.MaxHourly), n)
	}
	return n, nil
}

func (r *reader) currency(name string) error {
	switch {
	case name == "":
	case r.list.Currency == "":
		r.list.Currency = name
	case !strings.EqualFold(r.list.Currency, name):
		return fmt.Errorf("it is in %.20s, but earlier lines are in %.20s: use one currency", name, r.list.Currency)
	}
	return nil
}
