package bench

import (
	"bytes"
	_ "embed"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v3"
)

//go:embed budgets.yaml
var budgetFile []byte

// Budget is the budget of one row.
type Budget struct {
	Name    string   `yaml:"name"`
	What    string   `yaml:"what"`
	Unit    string   `yaml:"unit"`
	AtMost  *float64 `yaml:"atMost"`
	AtLeast *float64 `yaml:"atLeast"`
	// Floor names work without dcos that is measured in the same run. AtMost is then a multiple
	// of its time.
	Floor string `yaml:"floor"`
	// Budget is "none" if there is neither limit.
	Budget string `yaml:"budget"`
}

// Budgets returns all rows in the order in which they are printed.
func Budgets() ([]Budget, error) { return parseBudgets(budgetFile) }

func parseBudgets(text []byte) ([]Budget, error) {
	var doc struct {
		Rows []Budget `yaml:"rows"`
	}
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&doc); err != nil {
		return nil, fmt.Errorf("read the budgets: %w", err)
	}
	seen := map[string]bool{}
	for _, b := range doc.Rows {
		bounds := 0
		for _, set := range []bool{b.AtMost != nil, b.AtLeast != nil, b.Budget == "none"} {
			if set {
				bounds++
			}
		}
		switch {
		case b.Name == "" || b.What == "" || b.Unit == "":
			return nil, fmt.Errorf("budget %q: a row needs name, what and unit", b.Name)
		case seen[b.Name]:
			return nil, fmt.Errorf("budget %q: duplicate name", b.Name)
		case b.Floor != "" && (b.AtMost == nil || inSeconds(1, b.Unit) == 0):
			return nil, fmt.Errorf("budget %q: a floor needs atMost, and a time or rate as the unit", b.Name)
		case bounds != 1:
			return nil, fmt.Errorf("budget %q: exactly one of atMost, atLeast and budget: none is required", b.Name)
		}
		seen[b.Name] = true
	}
	return doc.Rows, nil
}

// inSeconds returns the time that a value stands for: that of one piece for a rate, and the CPU
// time of each second for a share of a core. It returns 0 for other units.
func inSeconds(value float64, unit string) float64 {
	if strings.HasSuffix(unit, "/s") {
		return 1 / value
	}
	return value * map[string]float64{"s": 1, "ms": 1e-3, "%": 1e-2}[unit]
}

// over returns the budget in the row's own unit, given the seconds of its floor.
func (b Budget) over(floor float64) Budget {
	seconds := *b.AtMost * floor
	if strings.HasSuffix(b.Unit, "/s") {
		b.AtMost, b.AtLeast = nil, new(round(1/seconds))
	} else {
		b.AtMost = new(round(seconds / inSeconds(1, b.Unit)))
	}
	b.Floor = ""
	return b
}

// bound returns the limit, or nil if there is none.
func (b Budget) bound() *float64 {
	if b.Floor != "" { // not known yet
		return nil
	}
	if b.AtMost != nil {
		return b.AtMost
	}
	return b.AtLeast
}

// keeps reports whether a value is within the budget. It returns nil if there is
// no limit.
func (b Budget) keeps(value float64) *bool {
	var ok bool
	switch {
	case b.AtMost != nil:
		ok = value <= *b.AtMost
	case b.AtLeast != nil:
		ok = value >= *b.AtLeast
	default:
		return nil
	}
	return &ok
}
