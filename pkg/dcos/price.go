package dcos

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/resource"
)

// PriceList says what machines cost.
type PriceList struct {
	Currency string        `cbor:"1,keyasint"`
	Types    []MachineType `cbor:"2,keyasint"`
}

// MachineType is a kind of machine with its price.
type MachineType struct {
	Name string `cbor:"1,keyasint"`
	// Size has only CPUs, memory and GPUs, and in a pool perhaps a disk.
	Size resource.Set `cbor:"2,keyasint"`
	// Hourly is the price of an hour, in millionths of the currency.
	Hourly int64 `cbor:"3,keyasint"`
	// Burstable means that a machine of a pool has more CPUs than it may use all the time. Its node
	// offers no more than those of Size.
	Burstable bool `cbor:"572,keyasint,omitempty" json:",omitempty" since:"5"`
}

// The limits of a price list.
const (
	MaxMachineTypes = 2000
	MaxHourly       = 1e9 // in the currency
	maxTypeName     = 100
	maxCurrency     = 8
)

// Check returns ErrInvalid unless the list can be stored.
func (l *PriceList) Check() error {
	switch {
	case !printable(l.Currency, maxCurrency):
		return fmt.Errorf("%w: currency %.20q: expected a short name such as EUR", ErrInvalid, l.Currency)
	case len(l.Types) == 0 || len(l.Types) > MaxMachineTypes:
		return fmt.Errorf("%w: the price list has %d types of machine, expected 1 to %d", ErrInvalid, len(l.Types), MaxMachineTypes)
	}
	seen := make(map[string]bool, len(l.Types))
	for _, t := range l.Types {
		name := strings.ToLower(t.Name)
		switch {
		case !printable(t.Name, maxTypeName):
			return fmt.Errorf("%w: type %.40q: expected a name of 1 to %d characters", ErrInvalid, t.Name, maxTypeName)
		case seen[name]:
			return fmt.Errorf("%w: type %s is listed twice: remove one", ErrInvalid, t.Name)
		case t.Size.CPUs <= 0 || t.Size.Mem <= 0 || t.Size.GPUs < 0:
			return fmt.Errorf("%w: type %s needs CPUs and memory above 0", ErrInvalid, t.Name)
		case t.Hourly <= 0 || t.Hourly > MaxHourly*1e6:
			return fmt.Errorf("%w: type %s needs a price above 0 and up to %d", ErrInvalid, t.Name, int64(MaxHourly))
		}
		seen[name] = true
	}
	return nil
}

func printable(name string, most int) bool {
	return name != "" && utf8.ValidString(name) && utf8.RuneCountInString(name) <= most && !strings.ContainsFunc(name, unicode.IsControl)
}
