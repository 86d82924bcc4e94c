package poolfile

import (
	"encoding/json"
	"fmt"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/manifest"
)

// Write returns a file in YAML from which Read and Complete make the same pool. It states the sizes
// and prices of all types, wherever they came from.
func Write(p *dcos.Pool) ([]byte, error) {
	doc, err := json.Marshal(Definition(p)) //nolint:gosec // Secret is the path of one
	if err != nil {
		return nil, fmt.Errorf("write pool %s: %w", p.Name, err)
	}
	return manifest.YAML(manifest.Pool, doc)
}

// Definition returns a pool in the form of a file.
func Definition(p *dcos.Pool) client.PoolDefinition {
	join, calm := float64(p.JoinMillis)/1000, float64(p.CalmMillis)/1000
	from := &p.Provider
	out := client.PoolDefinition{
		Name: p.Name, Order: int(p.Order), Spot: p.Spot, Region: p.Region, Zones: p.Zones, Min: int(p.Min), Max: int(p.Max),
		JoinSeconds: &join, CalmSeconds: &calm, Attributes: p.Attributes, Settings: p.Settings, Masters: p.Masters,
		AWS: (*client.PoolAWS)(from.AWS), Azure: (*client.PoolAzure)(from.Azure), OpenStack: (*client.PoolOpenStack)(from.OpenStack),
		Command: (*client.PoolCommand)(from.Command), Secret: from.Secret, Endpoint: from.Endpoint, CA: from.CA,
	}
	d := Draft{Pool: *p}
	new(reader).settings(&d) // they were valid when the pool was stored
	for _, t := range p.Types {
		cpus, gib := fullSize(t.Size, &d.agent)
		hourly := Money(t.Hourly)
		out.Types = append(out.Types, client.PoolType{Name: t.Name, CPUs: cpus, GiB: gib, GPUs: t.Size.GPUs, Hourly: &hourly, DiskGiB: t.Size.Disk.Float() / 1024})
	}
	for _, w := range p.Schedules {
		out.Schedules = append(out.Schedules, client.AutoscaleSchedule{From: w.From, Until: w.Until, Timezone: w.Zone, Min: int(w.Min), Max: int(w.Max)})
	}
	if !p.Spare.IsZero() {
		out.Spare = &client.PoolSpare{CPUs: p.Spare.CPUs.Float(), Mem: p.Spare.Mem.Float()}
	}
	if p.Limit != (dcos.SpendLimit{}) {
		out.Limit = &client.SpendLimit{Hour: Money(p.Limit.Hour), Month: Money(p.Limit.Month)}
	}
	return out
}

// Money returns an amount of millionths in its currency.
func Money(micros int64) float64 { return float64(micros) / 1e6 }
