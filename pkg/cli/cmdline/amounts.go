package cmdline

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/resource"
)

// AmountKinds are the keys of Amounts, in the order in which they are shown.
var AmountKinds = []string{"cpus", "mem", "disk", "gpus"}

// Amounts are the parts of a limit or a guarantee that are set, by kind.
type Amounts map[string]float64

// AmountsIn returns the resources that are not zero.
func AmountsIn(r client.Resources) Amounts {
	a := Amounts{"cpus": r.CPUs, "mem": r.Mem, "disk": r.Disk, "gpus": float64(r.GPUs) + r.GPUShare}
	maps.DeleteFunc(a, func(_ string, n float64) bool { return n == 0 })
	return a
}

// LimitsIn returns the parts of a limit that are set.
func LimitsIn(l client.Limit) Amounts {
	a := Amounts{}
	for kind, n := range map[string]*float64{"cpus": l.CPUs, "mem": l.Mem, "disk": l.Disk} {
		if n != nil {
			a[kind] = *n
		}
	}
	if l.GPUs != nil {
		a["gpus"] = float64(*l.GPUs)
	}
	return a
}

// Resources has zero for what is not set.
func (a Amounts) Resources() client.Resources {
	return client.Resources{CPUs: a["cpus"], Mem: a["mem"], Disk: a["disk"], GPUs: int64(a["gpus"])}
}

// Limit has no bound for what is not set.
func (a Amounts) Limit() client.Limit {
	var l client.Limit
	for kind, to := range map[string]**float64{"cpus": &l.CPUs, "mem": &l.Mem, "disk": &l.Disk} {
		if n, ok := a[kind]; ok {
			*to = &n
		}
	}
	if n, ok := a["gpus"]; ok {
		l.GPUs = new(int64(n))
	}
	return l
}

// Cell returns one amount, or "" if it is not set.
func (a Amounts) Cell(kind string) string {
	if n, ok := a[kind]; ok {
		return FormatNumber(n)
	}
	return ""
}

// String formats the amounts as flags take them.
func (a Amounts) String() string {
	var parts []string
	for _, kind := range AmountKinds {
		if n := a.Cell(kind); n != "" {
			parts = append(parts, kind+"="+n)
		}
	}
	return strings.Join(parts, ",")
}

// noAmount stands for an amount that is to be removed, as in DC/OS' command line.
const noAmount = -1

// AmountsFlag holds changes to amounts, like cpus=4,mem=none.
type AmountsFlag Amounts

// Set implements pflag.Value.
func (f *AmountsFlag) Set(text string) error {
	if text == "none" {
		text = strings.Join(AmountKinds, "=none,") + "=none"
	}
	for part := range strings.SplitSeq(text, ",") {
		kind, value, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok || !slices.Contains(AmountKinds, kind) {
			return fmt.Errorf("expected none, or any of %s with a number, like cpus=4,mem=8192", strings.Join(AmountKinds, ", "))
		}
		if err := f.SetOne(kind, value); err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
	}
	return nil
}

// SetOne sets the amount of one kind. "none" and "-1" remove it.
func (f *AmountsFlag) SetOne(kind, value string) error {
	n := float64(noAmount)
	if value != "none" && value != "-1" {
		var err error
		if n, err = strconv.ParseFloat(value, 64); err != nil {
			return fmt.Errorf("got %q, expected a number without a unit, or none", value)
		}
		if _, err := resource.FromFloat(n); err != nil {
			return err
		}
		if kind == "gpus" && n != math.Trunc(n) {
			return fmt.Errorf("got %v, expected a whole number", n)
		}
	}
	if *f == nil {
		*f = AmountsFlag{}
	}
	(*f)[kind] = n
	return nil
}

// String implements pflag.Value.
func (f *AmountsFlag) String() string { return Amounts(*f).String() }

// Type implements pflag.Value.
func (*AmountsFlag) Type() string { return "amounts" }

// Over applies the changes to a, and returns it.
func (f *AmountsFlag) Over(a Amounts) Amounts {
	maps.Copy(a, *f)
	maps.DeleteFunc(a, func(_ string, n float64) bool { return n == noAmount })
	return a
}
