package command

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/input"
	"github.com/dcos-go/dcos/pkg/resource"
)

// version changes only if a program that follows the manual would break.
const version = 1

// The limits of an answer.
const (
	maxAnswer   = 4 << 20 // bytes
	maxMachines = 10_000
	maxName     = 200 // bytes of an id, a type or a zone
	maxPerList  = 16  // addresses, aliases and warnings
)

// request is what a program reads.
type request struct {
	Version  int               `json:"version"`
	Action   string            `json:"action"`
	Cluster  string            `json:"cluster"`
	Pool     string            `json:"pool"`
	Region   string            `json:"region,omitempty"`
	Zones    []string          `json:"zones,omitempty"`
	Spot     bool              `json:"spot"`
	Options  map[string]string `json:"options"`
	Endpoint string            `json:"endpoint,omitempty"`
	CA       string            `json:"ca,omitempty"`
	Secret   string            `json:"secret,omitempty"`

	Types []string `json:"types,omitempty"` // check

	Rental   string `json:"rental,omitempty"` // start
	Type     string `json:"type,omitempty"`
	Zone     string `json:"zone,omitempty"`
	UserData string `json:"userData,omitempty"`

	ID string `json:"id,omitempty"` // stop
}

// answer is what a program prints.
type answer struct {
	Error *struct {
		Kind    string `json:"kind"`
		Message string `json:"message"`
		// RetryAfter is in seconds.
		RetryAfter float64 `json:"retryAfter"`
	} `json:"error"`

	Types    []machineType `json:"types"` // check
	Warnings []string      `json:"warnings"`

	Machines []machine `json:"machines"` // list

	machine // start
}

type machineType struct {
	Name   string  `json:"name"`
	CPUs   float64 `json:"cpus"`
	Mem    float64 `json:"mem"`
	Disk   uint32  `json:"disk"`
	GPUs   int64   `json:"gpus"`
	Hourly float64 `json:"hourly"`
}

type machine struct {
	ID        id       `json:"id"`
	Rental    string   `json:"rental"`
	Aliases   []string `json:"aliases"`
	Addresses []string `json:"addresses"`
	Type      string   `json:"type"`
	Zone      string   `json:"zone"`
	State     string   `json:"state"`
	Cause     string   `json:"cause"`
	NoticeAt  string   `json:"noticeAt"`
}

// id is a text or a number, since some clouds count their machines.
type id string

// UnmarshalJSON implements json.Unmarshaler.
func (i *id) UnmarshalJSON(b []byte) error {
	if len(b) > 0 && b[0] >= '0' && b[0] <= '9' {
		*i = id(b)
		return nil
	}
	return json.Unmarshal(b, (*string)(i))
}

// decode reads an answer. No output is the empty answer. Unknown fields are refused: a misspelt
// "rental" or "error" would otherwise cost machines.
func decode(out []byte) (*answer, error) {
	a := &answer{}
	out, err := input.Text(out)
	if out = bytes.TrimSpace(out); err != nil || len(out) == 0 {
		return a, err
	}
	if out[0] != '{' || !json.Valid(out) {
		return a, errors.New("it is not one JSON object")
	}
	d := json.NewDecoder(bytes.NewReader(out))
	d.DisallowUnknownFields()
	if err := d.Decode(a); err != nil {
		return &answer{}, errors.New(input.Explain(out, err))
	}
	return a, nil
}

// kindOf returns the kind of a refusal, and the next step. Without a known kind nothing is sure.
func kindOf(name string) (cloud.Kind, string) {
	switch name {
	case "throttled":
		return cloud.Throttled, "dcos asks again later"
	case "login":
		return cloud.Login, "check the pool's secret"
	case "permission":
		return cloud.Permission, "give its login the permission"
	case "invalid":
		return cloud.Invalid, "correct the pool's file"
	case "unreachable":
		return cloud.Unreachable, "check the way from the masters to the cloud"
	case "quota":
		return cloud.Quota, "raise the quota, or lower the pool's maximum"
	case "capacity":
		return cloud.Capacity, "add other types, zones or pools"
	}
	return cloud.Unsure, tryIt
}

// offer returns the wanted types that the program describes. The pool's file may describe the others.
func (a *answer) offer(wanted []string) (cloud.Offer, error) {
	o := cloud.Offer{Warnings: a.Warnings[:min(len(a.Warnings), maxPerList)]}
	for _, name := range wanted {
		i := slices.IndexFunc(a.Types, func(t machineType) bool { return t.Name == name })
		if i < 0 {
			continue
		}
		t := a.Types[i]
		cpus, errCPUs := resource.FromFloat(t.CPUs)
		mem, errMem := resource.FromFloat(t.Mem)
		if errCPUs != nil || errMem != nil || cpus <= 0 || mem <= 0 || t.GPUs < 0 || t.Hourly < 0 || t.Hourly > dcos.MaxHourly {
			return cloud.Offer{}, fmt.Errorf("type %s needs cpus and mem above 0, and gpus and hourly of 0 or more", name)
		}
		size := resource.Set{CPUs: cpus, Mem: mem, Disk: resource.Whole(int64(t.Disk)), GPUs: t.GPUs}
		o.Types = append(o.Types, dcos.MachineType{Name: name, Size: size, Hourly: int64(math.Round(t.Hourly * 1e6))})
	}
	return o, nil
}

func (a *answer) instances() ([]cloud.Instance, error) {
	if a.Machines == nil {
		return nil, errors.New(`it has no "machines"; a pool without any is {"machines": []}`)
	}
	if len(a.Machines) > maxMachines {
		return nil, fmt.Errorf("it has more than %d machines", maxMachines)
	}
	all, seen := make([]cloud.Instance, len(a.Machines)), map[id]bool{}
	for i, m := range a.Machines {
		var err error
		if all[i], err = m.instance(); err != nil {
			return nil, fmt.Errorf("machine %d: %w", i+1, err)
		}
		if seen[m.ID] {
			return nil, fmt.Errorf("machine %s is listed twice", m.ID)
		}
		seen[m.ID] = true
	}
	return all, nil
}

// started returns the machine of a launch. The program need not repeat what it was asked.
func (a *answer) started(l cloud.Launch) (cloud.Instance, error) {
	m, err := a.instance()
	if err != nil {
		return cloud.Instance{}, err
	}
	if m.Rental != "" && m.Rental != l.Rental {
		return cloud.Instance{}, fmt.Errorf("machine %s has the rental %s, not %s", m.ID, m.Rental, l.Rental)
	}
	m.Rental = l.Rental
	if m.Type == "" {
		m.Type = l.Type
	}
	if m.Zone == "" {
		m.Zone = l.Zone
	}
	return m, nil
}

func (m *machine) instance() (cloud.Instance, error) {
	out := cloud.Instance{ID: string(m.ID), Rental: m.Rental, Aliases: m.Aliases, Type: m.Type, Zone: m.Zone, Cause: m.Cause}
	switch {
	case m.ID == "":
		return out, errors.New(`it has no "id"`)
	case len(m.Aliases) > maxPerList || len(m.Addresses) > maxPerList:
		return out, fmt.Errorf("it has more than %d aliases or addresses", maxPerList)
	}
	for _, name := range append([]string{out.ID, m.Rental, m.Type, m.Zone}, m.Aliases...) {
		if len(name) > maxName || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }) {
			return out, fmt.Errorf("an id, rental, type, zone or alias is not a name of up to %d printable characters", maxName)
		}
	}
	for _, text := range m.Addresses {
		addr, err := netip.ParseAddr(text)
		if err != nil || addr.Zone() != "" {
			return out, errors.New(`"addresses" has something else than IP addresses`)
		}
		out.Addresses = append(out.Addresses, addr.Unmap().String())
	}
	if m.NoticeAt != "" {
		at, err := time.Parse(time.RFC3339, m.NoticeAt)
		if err != nil || at.Unix() <= 0 {
			return out, errors.New(`"noticeAt" is no time like 2030-01-31T12:00:00Z`)
		}
		out.NoticeAt = dcos.TimeOf(at)
	}
	switch m.State {
	case "", "alive":
	case "failed":
		out.State = cloud.Failed
	case "ending":
		out.State = cloud.Ending
	case "gone":
		out.State = cloud.Gone
	default:
		return out, errors.New(`"state" is not alive, failed, ending or gone`)
	}
	return out, nil
}
