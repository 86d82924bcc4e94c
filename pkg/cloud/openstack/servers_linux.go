package openstack

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"
	"github.com/gophercloud/gophercloud/v2/openstack/compute/v2/keypairs"
	"github.com/gophercloud/gophercloud/v2/openstack/compute/v2/servers"

	"github.com/dcos-go/dcos/pkg/cloud"
)

// tagType keeps the name of a server's flavor, which Nova tells only by id.
const tagType = "dcos-type"

// server is what dcos reads of one. The SDK's type would fail a whole list for a stranger's odd field.
type server struct {
	ID        string
	Status    string
	Task      string `json:"OS-EXT-STS:task_state"`
	Zone      string `json:"OS-EXT-AZ:availability_zone"`
	Metadata  map[string]string
	Addresses map[string][]struct{ Addr string }
	Fault     struct{ Message string }
}

func (p *project) owns(s *server) bool {
	return s.ID != "" && s.Metadata[cloud.TagCluster] == p.cluster && s.Metadata[cloud.TagPool] == p.pool.Name
}

// List implements cloud.Provider. It reads all servers of the project, since Nova cannot filter by
// metadata, and anybody may change a name.
func (p *project) List(ctx context.Context) (out cloud.Listing, err error) {
	err = p.with(ctx, func(s *session) error {
		all, err := listOf(ctx, s.compute, "servers/detail", nil, func(s *server) string { return s.ID })
		if err != nil {
			return p.explainRead("to list servers", err)
		}
		for i := range all {
			if p.owns(&all[i]) {
				out.Instances = append(out.Instances, p.instance(&all[i]))
			}
		}
		out.Instances = append(out.Instances, p.unlisted(ctx, s, all)...)
		return nil
	})
	for _, m := range out.Instances {
		p.known.Store(m.ID, m)
	}
	return out, err
}

// unlisted returns the known servers that a list lacks, unless Nova says that they are gone. It leaves
// the servers of a cell that is down out of its lists without a word.
func (p *project) unlisted(ctx context.Context, s *session, all []server) (out []cloud.Instance) {
	listed := make(map[string]bool, len(all))
	for i := range all {
		listed[all[i].ID] = true
	}
	ctx, cancel := context.WithTimeout(ctx, unlistedWait)
	defer cancel()
	for _, value := range p.known.Range {
		m, _ := value.(cloud.Instance)
		if listed[m.ID] {
			continue
		}
		var found server
		switch err := servers.Get(ctx, s.compute, url.PathEscape(m.ID)).ExtractIntoStructPtr(&found, "server"); {
		case err == nil && p.owns(&found) && p.instance(&found).State != cloud.Gone:
			out = append(out, p.instance(&found))
		case err == nil || gophercloud.ResponseCodeIs(err, http.StatusNotFound):
			p.known.Delete(m.ID)
		default:
			out = append(out, m)
		}
	}
	return out
}

// unlistedWait bounds how long a cell that is down holds up a list.
const unlistedWait = 10 * time.Second

func (p *project) instance(s *server) cloud.Instance {
	m := cloud.Instance{ID: s.ID, Rental: s.Metadata[cloud.TagRental], Type: s.Metadata[tagType], Zone: s.Zone}
	for _, network := range slices.Sorted(maps.Keys(s.Addresses)) {
		for _, a := range s.Addresses[network] {
			if addr, err := netip.ParseAddr(a.Addr); err == nil {
				m.Addresses = append(m.Addresses, addr.String())
			}
		}
	}
	switch status := strings.ToUpper(s.Status); {
	case status == "DELETED" || status == "SOFT_DELETED":
		m.State = cloud.Gone
	case s.Task == "deleting" || s.Task == "soft-deleting":
		m.State = cloud.Ending
	case status == "ERROR":
		m.State, m.Cause = cloud.Failed, "OpenStack says: "+p.quote(cmp.Or(s.Fault.Message, "ERROR"))
		if strings.Contains(s.Fault.Message, "No valid host") {
			m.Cause += ": " + forCapacity
		}
	case slices.Contains([]string{"SHUTOFF", "SUSPENDED", "PAUSED", "SHELVED", "SHELVED_OFFLOADED"}, status):
		m.State, m.Cause = cloud.Failed, "its status is "+status
	}
	return m
}

// Start implements cloud.Provider. Nova accepts a server before it has found a host for it, so a
// full cloud shows only in the list.
func (p *project) Start(ctx context.Context, l cloud.Launch) (m cloud.Instance, err error) {
	err = p.with(ctx, func(s *session) error {
		known, err := p.ids.get(ctx, idsLife, func() (*ids, error) { return p.lookUp(ctx, s) })
		if err != nil {
			return err
		}
		f, err := known.flavor(l.Type)
		if err != nil {
			return err
		}
		var made server
		if err := servers.Create(ctx, s.compute, p.request(l, known, f.ID), nil).ExtractIntoStructPtr(&made, "server"); err != nil {
			return p.explain("to create a server", err, l.UserData)
		}
		if made.ID == "" {
			return cloud.Errorf(cloud.Unsure, "OpenStack's answer names no server: check the compute service's address in its catalog")
		}
		m = cloud.Instance{ID: made.ID, Rental: l.Rental, Type: l.Type, Zone: l.Zone}
		p.known.Store(m.ID, m)
		return nil
	})
	return m, err
}

func (p *project) request(l cloud.Launch, known *ids, flavor string) servers.CreateOptsBuilder {
	// The name becomes the host's, which has at most 63 characters.
	name := strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= '0' && r <= '9' {
			return r
		}
		return '-'
	}, strings.ToLower("dcos-"+p.pool.Name[:min(len(p.pool.Name), 32)]+"-"+l.Rental))
	o := servers.CreateOpts{
		Name: name, FlavorRef: flavor, ImageRef: known.image, AvailabilityZone: l.Zone,
		SecurityGroups: p.spec.SecurityGroups, UserData: []byte(l.UserData), Metadata: map[string]string{},
	}
	maps.Copy(o.Metadata, p.spec.Tags)
	maps.Copy(o.Metadata, map[string]string{cloud.TagCluster: p.cluster, cloud.TagPool: p.pool.Name, cloud.TagRental: l.Rental, tagType: l.Type})
	var networks []servers.Network
	for _, id := range known.networks {
		networks = append(networks, servers.Network{UUID: id})
	}
	if o.Networks = networks; p.spec.DiskGiB > 0 {
		o.ImageRef, o.BlockDevice = "", []servers.BlockDevice{{
			SourceType: servers.SourceImage, UUID: known.image, DestinationType: servers.DestinationVolume,
			VolumeSize: int(p.spec.DiskGiB), DeleteOnTermination: true,
		}}
	}
	return keypairs.CreateOptsExt{CreateOptsBuilder: o, KeyName: p.spec.KeyName}
}

// Stop implements cloud.Provider.
func (p *project) Stop(ctx context.Context, instance string) error {
	return p.with(ctx, func(s *session) error {
		var found server
		id := url.PathEscape(instance)
		switch err := servers.Get(ctx, s.compute, id).ExtractIntoStructPtr(&found, "server"); {
		case gophercloud.ResponseCodeIs(err, http.StatusNotFound):
			return nil
		case err != nil:
			return p.explainRead("to show a server", err)
		}
		if state := p.instance(&found).State; state == cloud.Gone || state == cloud.Ending {
			return nil
		}
		if found.ID != instance || !p.owns(&found) {
			return cloud.Errorf(cloud.Invalid, "the server %s does not have the metadata of this pool, so it is left alone: delete it by hand if it is not needed", p.quote(instance))
		}
		if err := servers.Delete(ctx, s.compute, id).ExtractErr(); err != nil && !gophercloud.ResponseCodeIs(err, http.StatusNotFound) {
			return p.explain("to delete a server", err)
		}
		return nil
	})
}

// Grow implements cloud.Provider.
func (*project) Grow(context.Context, int) error { return noGroup() }

// Trim implements cloud.Provider.
func (*project) Trim(context.Context) error { return noGroup() }

func noGroup() error {
	return cloud.Errorf(cloud.Invalid, "a pool on OpenStack starts single servers, and has no group")
}
