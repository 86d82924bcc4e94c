package cli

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

var amountKinds = []string{"cpus", "mem", "disk", "gpus"}

// amounts are the parts of a limit or a guarantee that are set, by kind.
type amounts map[string]float64

func amountsIn(r client.Resources) amounts {
	a := amounts{"cpus": r.CPUs, "mem": r.Mem, "disk": r.Disk, "gpus": float64(r.GPUs)}
	maps.DeleteFunc(a, func(_ string, n float64) bool { return n == 0 })
	return a
}

func limitsIn(l client.Limit) amounts {
	a := amounts{}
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

func (a amounts) resources() client.Resources {
	return client.Resources{CPUs: a["cpus"], Mem: a["mem"], Disk: a["disk"], GPUs: int64(a["gpus"])}
}

func (a amounts) limit() client.Limit {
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

// cell returns one amount, or "" if it is not set.
func (a amounts) cell(kind string) string {
	if n, ok := a[kind]; ok {
		return formatNumber(n)
	}
	return ""
}

// String formats the amounts as flags take them.
func (a amounts) String() string {
	var parts []string
	for _, kind := range amountKinds {
		if n := a.cell(kind); n != "" {
			parts = append(parts, kind+"="+n)
		}
	}
	return strings.Join(parts, ",")
}

// noAmount stands for an amount that is to be removed, as in DC/OS' command line.
const noAmount = -1

// amountsFlag holds changes to amounts, like cpus=4,mem=none.
type amountsFlag amounts

// Set implements pflag.Value.
func (f *amountsFlag) Set(text string) error {
	if text == "none" {
		text = strings.Join(amountKinds, "=none,") + "=none"
	}
	for part := range strings.SplitSeq(text, ",") {
		kind, value, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok || !slices.Contains(amountKinds, kind) {
			return fmt.Errorf("expected none, or any of %s with a number, like cpus=4,mem=8192", strings.Join(amountKinds, ", "))
		}
		if err := f.set(kind, value); err != nil {
			return fmt.Errorf("%s: %w", kind, err)
		}
	}
	return nil
}

func (f *amountsFlag) set(kind, value string) error {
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
		*f = amountsFlag{}
	}
	(*f)[kind] = n
	return nil
}

// String implements pflag.Value.
func (f *amountsFlag) String() string { return amounts(*f).String() }

// Type implements pflag.Value.
func (*amountsFlag) Type() string { return "amounts" }

// over applies the changes to a, and returns it.
func (f *amountsFlag) over(a amounts) amounts {
	maps.Copy(a, *f)
	maps.DeleteFunc(a, func(_ string, n float64) bool { return n == noAmount })
	return a
}
