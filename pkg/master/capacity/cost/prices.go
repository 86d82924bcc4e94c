// Package cost says what a cluster costs, who takes how much of it, and what could be saved.
// All money is an estimate from a price list.
package cost

import (
	"fmt"
	"math"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// HoursPerMonth is the length of the month for which money is stated.
const HoursPerMonth = 730

// BuiltInRegion is the region whose prices BuiltIn has.
const BuiltInRegion = "us-east-1"

// BuiltIn returns the prices that apply until an operator gives others: those of Amazon EC2
// for Linux on demand in us-east-1, as of 2025. Burstable types have the CPUs that they can
// use all the time.
func BuiltIn() *dcos.PriceList {
	l := &dcos.PriceList{Currency: "USD"}
	add := func(name string, milliCPUs, mib, gpus, hourly int64) {
		size := resource.Set{CPUs: resource.Scalar(milliCPUs), Mem: resource.Scalar(mib * 1000), GPUs: gpus}
		l.Types = append(l.Types, dcos.MachineType{Name: name, Size: size, Hourly: hourly})
	}
	add("t3.nano", 100, 512, 0, 5_200)
	add("t3.micro", 200, 1024, 0, 10_400)
	add("t3.small", 400, 2048, 0, 20_800)
	add("t3.medium", 400, 4096, 0, 41_600)
	for _, family := range []struct {
		name        string
		mib, hourly int64 // of a CPU
		cpus        []int64
	}{
		{"c5", 2048, 42_500, []int64{2, 4, 8, 16, 36, 48, 72, 96}},
		{"m5", 4096, 48_000, []int64{2, 4, 8, 16, 32, 48, 64, 96}},
		{"r5", 8192, 63_000, []int64{2, 4, 8, 16, 32, 48, 64, 96}},
	} {
		add(family.name+".large", 2000, 2*family.mib, 0, 2*family.hourly)
		add(family.name+".xlarge", 4000, 4*family.mib, 0, 4*family.hourly)
		for _, n := range family.cpus[2:] {
			add(fmt.Sprintf("%s.%dxlarge", family.name, n/4), n*1000, n*family.mib, 0, n*family.hourly)
		}
	}
	add("g4dn.xlarge", 4000, 16<<10, 1, 526_000)
	add("g4dn.4xlarge", 16_000, 64<<10, 1, 1_204_000)
	add("g4dn.12xlarge", 48_000, 192<<10, 4, 3_912_000)
	add("g4dn.metal", 96_000, 384<<10, 8, 7_824_000)
	return l
}

// Hourly returns the price of an hour of the cheapest machine that has room for a size. If none
// has, it is the price of the cheapest that would have if it were enlarged, at a price in
// proportion. GPUs are free if the list has none.
func Hourly(l *dcos.PriceList, size resource.Set) float64 {
	size.GPUs += int64(len(size.Shares)) // no machine has a part of one
	fitting, enlarged := math.Inf(1), math.Inf(1)
	for _, t := range l.Types {
		times := max(size.CPUs.Float()/t.Size.CPUs.Float(), size.Mem.Float()/t.Size.Mem.Float())
		if size.GPUs > 0 {
			times = max(times, float64(size.GPUs)/float64(t.Size.GPUs))
		}
		if price := float64(t.Hourly) / 1e6; times <= 1 {
			fitting = min(fitting, price)
		} else {
			enlarged = min(enlarged, price*times)
		}
	}
	switch {
	case !math.IsInf(fitting, 1):
		return fitting
	case math.IsInf(enlarged, 1) && size.GPUs > 0:
		return Hourly(l, resource.Set{CPUs: size.CPUs, Mem: size.Mem})
	}
	return enlarged
}

// TypeAttribute is the attribute by which a node names its type in the price list.
const TypeAttribute = "instance-type"

// pricer finds prices, each once.
type pricer struct {
	list   *dcos.PriceList
	byName map[string]float64
	bySize map[[3]int64]float64
}

func newPricer(l *dcos.PriceList) *pricer {
	p := &pricer{l, make(map[string]float64, len(l.Types)), map[[3]int64]float64{}}
	for _, t := range l.Types {
		p.byName[strings.ToLower(t.Name)] = float64(t.Hourly) / 1e6 * HoursPerMonth
	}
	return p
}

// size returns the monthly price of a machine for a size.
func (p *pricer) size(s resource.Set) float64 {
	key := [3]int64{int64(s.CPUs), int64(s.Mem), int64(s.AllGPUs())}
	price, ok := p.bySize[key]
	if !ok {
		price = Hourly(p.list, s) * HoursPerMonth
		p.bySize[key] = price
	}
	return price
}

// node returns the monthly price of a node, and whether the list names its type.
func (p *pricer) node(n *dcos.Node) (price float64, named bool) {
	if price, ok := p.byName[strings.ToLower(n.Attributes[TypeAttribute])]; ok {
		return price, true
	}
	return p.size(n.Total), false
}
