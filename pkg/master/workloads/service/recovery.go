package service

import (
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

// Unsaved returns the types of pod with volumes that no backup touches, and whether there are backups at all.
func (d *Definition) Unsaved() (pods []string, saves bool) {
	b := d.spec.backup
	for i := range d.spec.pods {
		p := &d.spec.pods[i]
		saved := b != nil && slices.ContainsFunc(b.save, func(f phaseSpec) bool { return f.pod.value == p.name })
		if len(p.volumes) > 0 && d.count(p.name) > 0 && !saved {
			pods = append(pods, p.name)
		}
	}
	return pods, b != nil
}

// Anew is how a service begins again after the loss of all machines.
type Anew struct {
	From   *dcos.BackupSource // nil to start empty
	Backup *dcos.BackupPlace  // nil for no further backups
	CA     string             // of the masters, in PEM
}

// Redeploy returns the commands that deploy a service as if for the first time, with its options, ports
// and passwords. None of its tasks may be live. Services that run once or are being uninstalled get none.
func Redeploy(v state.View, id dcos.AppID, how Anew) (cmds []state.Command, _ error) {
	s, uninstalling := service(v, id)
	def, err := Wanted(v, id)
	if err != nil || def.Driver != "" || uninstalling != nil {
		return nil, err
	}
	cfg, put := *def.Config, state.PutService{By: "restore the cluster"}
	for c := range v.ServiceConfigs(id) {
		cfg.Number, put.Drop = c.Number+1, append(put.Drop, c.Number)
	}
	if newer := newerSecrets(v, &cfg); newer != nil {
		cfg.Secrets = newer
	}
	cfg.Backup, cfg.Restore = how.Backup, how.From
	s.Target, s.Deployed, s.Plans, s.Addresses, s.Racks, s.Certificates = cfg.Number, 0, nil, nil, nil, nil
	if s.Values = maps.Clone(s.Values); s.Values[ValueCA] != "" {
		s.Values[ValueCA] = how.CA
	}
	for row := range v.Members(id) {
		cmds = append(cmds, row.Removal()...)
	}
	put.Service, put.Add = s, &cfg
	return append(cmds, put), nil
}

// Wanted opens the configuration that a service is to have.
func Wanted(v state.View, id dcos.AppID) (*Definition, error) {
	var target uint64
	if s, ok := v.Service(id); ok {
		target = s.Target
	}
	return (&definitions{known: map[definitionKey]opened{}}).open(v, id, target)
}
