package state

import (
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableServices holds the services, TableServiceConfigs their configurations.
const (
	TableServices       Table = 15
	TableServiceConfigs Table = 16
)

var (
	serviceRows       = plain[dcos.Service]{table: TableServices, name: "services", key: func(s *dcos.Service) string { return string(s.ID) }}
	serviceConfigRows = plain[dcos.ServiceConfig]{table: TableServiceConfigs, name: "service-configs", key: serviceConfigKey}
)

var serviceConfigObject = object{rows: serviceConfigRows.kind()}

var serviceObject = object{
	rows: serviceRows.kind(),
	commands: []*command{
		define(112, "put-service", (*txn).putService, func(c PutService) string { return string(c.Service.ID) + ": " + c.By }).since(3),
		define(113, "remove-service", (*txn).removeService, nil).since(3),
	},
}

// PutService creates or changes a service. It is refused unless the row still has
// the Revision of Service, 0 for a new one, so that whatever is done together with
// it (All) follows from the row that its author has seen.
type PutService struct {
	Service dcos.Service `cbor:"1,keyasint"`
	// Add is a new configuration.
	Add *dcos.ServiceConfig `cbor:"2,keyasint,omitempty"`
	// Drop are the numbers of configurations that nothing needs any more.
	Drop []uint64 `cbor:"3,keyasint,omitempty"`
	// By is what an operator did, for the audit.
	By string `cbor:"4,keyasint,omitempty"`
}

// RemoveService removes a service and its configurations. It is refused while an
// instance of it exists.
type RemoveService struct {
	ID       dcos.AppID `cbor:"1,keyasint"`
	Revision uint64     `cbor:"2,keyasint"`
}

func (PutService) isCommand()    {}
func (RemoveService) isCommand() {}

// Service returns a service.
func (v View) Service(id dcos.AppID) (*dcos.Service, bool) {
	return lookUp(v, serviceRows.in(v.t), string(id))
}

// Services yields the services in the order of their ids.
func (v View) Services() iter.Seq[*dcos.Service] { return visibleBy(v, serviceRows.in(v.t), byPath) }

// ServiceConfig returns a configuration of a service.
func (v View) ServiceConfig(id dcos.AppID, number uint64) (*dcos.ServiceConfig, bool) {
	return serviceConfigRows.in(v.t).Get(serviceConfigKey(&dcos.ServiceConfig{Service: id, Number: number}))
}

// ServiceConfigs yields the configurations of a service, the oldest first.
func (v View) ServiceConfigs(id dcos.AppID) iter.Seq[*dcos.ServiceConfig] {
	return func(yield func(*dcos.ServiceConfig) bool) {
		serviceConfigRows.in(v.t).Ascend(string(id)+"@", func(_ string, c *dcos.ServiceConfig) bool {
			return c.Service == id && yield(c)
		})
	}
}

// Members yields the pods of a service, its commands included, in the order of their
// ids.
func (v View) Members(id dcos.AppID) iter.Seq[*AppRow] {
	return func(yield func(*AppRow) bool) {
		prefix := string(id) + "/"
		v.t.apps.Ascend(prefix, func(key string, row *AppRow) bool {
			if len(key) < len(prefix) || key[:len(prefix)] != prefix {
				return false
			}
			return !row.App.Managed() || row.App.Owner() != id || v.lacks(row.App.ID) || yield(row)
		})
	}
}

func serviceConfigKey(c *dcos.ServiceConfig) string {
	if c.Service == "" {
		return ""
	}
	return fmt.Sprintf("%s@%020d", c.Service, c.Number)
}

func (x *txn) putService(c PutService) error {
	s := c.Service
	if err := s.ID.Check(); err != nil {
		return err
	}
	old, exists := serviceRows.in(x.t).Get(string(s.ID))
	switch {
	case exists && s.Revision == 0:
		return fmt.Errorf("%w: service %s exists already", dcos.ErrConflict, s.ID)
	case !exists && s.Revision != 0:
		return fmt.Errorf("%w: service %s", dcos.ErrNotFound, s.ID)
	case exists && (s.Revision != old.Revision || s.CreatedAt != old.CreatedAt && x.t.level() >= 5): // each installation counts from 1
		return fmt.Errorf("%w: service %s has changed since: read it again", dcos.ErrConflict, s.ID)
	case !exists:
		if row, taken := x.t.apps.Get(string(s.ID)); taken {
			return fmt.Errorf("%w: %s is an app already: delete it, or install the service under another id", dcos.ErrConflict, row.App.ID)
		}
		s.CreatedAt = x.t.time
	}
	if c.Add != nil {
		add := *c.Add
		if _, ok := (View{x.t}).ServiceConfig(s.ID, add.Number); ok || add.Service != s.ID || add.Number == 0 {
			return fmt.Errorf("%w: configuration %d of service %s", dcos.ErrInvalid, add.Number, s.ID)
		}
		for option, id := range add.NamedSecrets() {
			if err := id.CheckOpenTo(s.ID); err != nil {
				return fmt.Errorf("option %s: %w", option, err)
			}
		}
		if err := x.addOwnSecrets(&add); err != nil {
			return err
		}
		add.CreatedAt = x.t.time
		serviceConfigRows.put(x, &add)
	}
	if _, ok := (View{x.t}).ServiceConfig(s.ID, s.Target); !ok {
		return fmt.Errorf("%w: service %s has no configuration %d", dcos.ErrInvalid, s.ID, s.Target)
	}
	for _, n := range c.Drop {
		if n != s.Target && n != s.Deployed {
			serviceConfigRows.remove(x, serviceConfigKey(&dcos.ServiceConfig{Service: s.ID, Number: n}))
		}
	}
	s.Revision++
	x.stampPlans(&s)
	serviceRows.put(x, &s)
	x.keepRacks(&s)
	return nil
}

// rackLabel is the label of a home that tells in which rack its data was written.
const rackLabel = "rack"

// keepRacks leaves the racks of a service that is being uninstalled with the volumes that outlive it.
func (x *txn) keepRacks(s *dcos.Service) {
	if !s.KeepVolumes || x.t.level() < 5 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(s.Racks)) {
		if old, ok := (View{x.t}).Home(s.ID + "/" + dcos.AppID(name)); ok && old.Labels[rackLabel] != s.Racks[name] {
			r := *old
			r.Labels = map[string]string{rackLabel: s.Racks[name]} // homes have no others
			x.setReservation(old, &r)
		}
	}
}

// KeptRack returns the rack that an instance had when its service was uninstalled, or "".
func (v View) KeptRack(instance dcos.AppID) string {
	if r, ok := v.Home(instance); ok {
		return r.Labels[rackLabel]
	}
	return ""
}

// addOwnSecrets creates the secrets that a service provides, unless they exist.
func (x *txn) addOwnSecrets(c *dcos.ServiceConfig) error {
	for id, sealed := range c.OwnSecrets() {
		if _, exists := (View{x.t}).Secret(id); exists {
			continue
		}
		if err := x.setSecret(SetSecret{ID: id, Sealed: sealed, Generated: id != dcos.OwnSecret(c.Service, dcos.OwnAuthority)}); err != nil {
			return err
		}
	}
	return nil
}

// stampPlans replaces dcos.ServiceNow. The plans belong to the command that is applied.
func (x *txn) stampPlans(s *dcos.Service) {
	stamp := func(t *dcos.Time) {
		if *t == dcos.ServiceNow {
			*t = x.t.time
		}
	}
	s.Plans = slices.Clone(s.Plans)
	for i := range s.Plans {
		p := &s.Plans[i]
		stamp(&p.StartedAt)
		stamp(&p.EndedAt)
		p.Phases = slices.Clone(p.Phases)
		for j := range p.Phases {
			p.Phases[j].Steps = slices.Clone(p.Phases[j].Steps)
			for k := range p.Phases[j].Steps {
				stamp(&p.Phases[j].Steps[k].Since)
			}
		}
	}
}

func (x *txn) removeService(c RemoveService) error {
	old, ok := serviceRows.in(x.t).Get(string(c.ID))
	if !ok {
		return fmt.Errorf("%w: service %s", dcos.ErrNotFound, c.ID)
	}
	if old.Revision != c.Revision {
		return fmt.Errorf("%w: service %s has changed since", dcos.ErrConflict, c.ID)
	}
	for row := range (View{x.t}).Members(c.ID) {
		return fmt.Errorf("%w: service %s still has %s", dcos.ErrConflict, c.ID, row.App.ID)
	}
	var numbers []string
	for cfg := range (View{x.t}).ServiceConfigs(c.ID) {
		numbers = append(numbers, serviceConfigKey(cfg))
	}
	for _, key := range numbers {
		serviceConfigRows.remove(x, key)
	}
	serviceRows.remove(x, string(c.ID))
	if x.t.level() >= environmentLevel {
		x.noteExistence(Target{KindService, c.ID}, false)
	}
	return nil
}
