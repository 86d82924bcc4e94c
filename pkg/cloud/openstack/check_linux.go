package openstack

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/resource"
)

// Check implements cloud.Provider. Nova cannot try a request without making a server, so the
// permissions to write are not checked.
func (p *project) Check(ctx context.Context) (cloud.Offer, error) {
	if p.pool.Spot {
		return cloud.Offer{}, cloud.Errorf(cloud.Invalid, "OpenStack has no spot machines: leave spot out")
	}
	listed, err := p.List(ctx)
	if err != nil {
		return cloud.Offer{}, err
	}
	var c check
	err = p.with(ctx, func(s *session) error {
		c = check{project: p, session: s}
		for _, part := range []func(context.Context) error{c.types, c.imageByID, c.networking, c.key, c.zones, c.quota} {
			if err := part(ctx); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return cloud.Offer{}, err
	}
	for _, m := range listed.Instances {
		if m.State == cloud.Alive || m.State == cloud.Failed {
			c.offer.Present++
		}
	}
	return c.offer, nil
}

// check is one run of Check. What a cloud will not tell is a warning, since starting does not need it.
type check struct {
	project *project
	*session
	offer cloud.Offer
}

func (c *check) warn(format string, args ...any) {
	c.offer.Warnings = append(c.offer.Warnings, fmt.Sprintf(format, args...))
}

func (c *check) unchecked(what string, err error) error {
	c.warn("%s is not checked, since OpenStack does not tell (%s)", what, c.project.said(err))
	return nil
}

func (c *check) types(ctx context.Context) error {
	known, err := c.project.lookUp(ctx, c.session)
	if err != nil {
		return err
	}
	for _, t := range c.project.pool.Types {
		f, err := known.flavor(t.Name)
		if err != nil {
			return err
		}
		if f.Disk == 0 && c.project.spec.DiskGiB == 0 {
			c.warn("the flavor %s has no disk, and most clouds start it only from a volume: set diskGiB", t.Name)
		}
		size := resource.Set{CPUs: resource.Whole(int64(max(f.VCPUs, 0))), Mem: resource.Whole(int64(max(f.RAM, 0)))}
		size.Disk = resource.Whole(1024 * int64(max(f.Disk, 0)))
		c.offer.Types = append(c.offer.Types, dcos.MachineType{Name: t.Name, Size: size})
	}
	return nil
}

func (c *check) imageByID(ctx context.Context) error {
	id := c.project.spec.Image
	if !isUUID(id) {
		return nil
	}
	err := read(ctx, c.image, "images/"+id, &named{})
	if gophercloud.ResponseCodeIs(err, http.StatusNotFound) { // the image, or the whole service
		if err = read(ctx, c.image, "images?limit=1", &named{}); err == nil {
			return unknown("image", id)
		}
	}
	if err != nil {
		return c.unchecked("the image", err)
	}
	return nil
}

func (c *check) networking(ctx context.Context) error {
	for _, kind := range []struct {
		name, path string
		wanted     []string
	}{{"network", "networks", c.project.spec.Networks}, {"security group", "security-groups", c.project.spec.SecurityGroups}} {
		for _, name := range kind.wanted {
			query := url.Values{"name": {name}}
			if isUUID(name) {
				query = url.Values{"id": {name}}
			}
			found, err := listOf(ctx, c.network, kind.path, query, func(n *named) string { return n.ID })
			if err != nil {
				return c.unchecked("the "+kind.name+" "+name, err)
			}
			if len(found) == 0 {
				return unknown(kind.name, name)
			}
		}
	}
	return nil
}

func (c *check) key(ctx context.Context) error {
	name := c.project.spec.KeyName
	if name == "" {
		return nil
	}
	err := read(ctx, c.compute, "os-keypairs/"+url.PathEscape(name), &struct{}{})
	if gophercloud.ResponseCodeIs(err, http.StatusNotFound) {
		return cloud.Errorf(cloud.Invalid, "the user of the login has no key pair %s: see `openstack keypair list`", name)
	}
	if err != nil {
		return c.unchecked("the key pair", err)
	}
	return nil
}

func (c *check) zones(ctx context.Context) error {
	type zone struct{ ZoneName string }
	var told struct{ AvailabilityZoneInfo []zone }
	if len(c.project.pool.Zones) == 0 {
		return nil
	}
	if err := read(ctx, c.compute, "os-availability-zone", &told); err != nil {
		return c.unchecked("the list of zones", err)
	}
	for _, name := range c.project.pool.Zones {
		if !slices.Contains(told.AvailabilityZoneInfo, zone{name}) {
			return unknown("availability zone", name)
		}
	}
	return nil
}

// quota warns if the pool's maximum cannot be reached even with its smallest type. -1 means no limit.
func (c *check) quota(ctx context.Context) error {
	var told struct {
		Limits struct {
			Absolute struct{ MaxTotalInstances, MaxTotalCores, MaxTotalRAMSize int32 }
		}
	}
	if err := read(ctx, c.compute, "limits", &told); err != nil {
		return c.unchecked("the quota", err)
	}
	quota, wanted, most := told.Limits.Absolute, int64(c.project.pool.Max), int64(0)
	for _, t := range c.offer.Types {
		n := wanted
		for _, q := range []struct {
			limit int32
			each  resource.Scalar
		}{{quota.MaxTotalInstances, resource.Whole(1)}, {quota.MaxTotalCores, t.Size.CPUs}, {quota.MaxTotalRAMSize, t.Size.Mem}} {
			if q.limit > 0 && q.each > 0 {
				n = min(n, int64(resource.Whole(int64(q.limit))/q.each))
			}
		}
		most = max(most, n)
	}
	if most < wanted {
		c.warn("the project's quota allows at most %d of the pool's %d machines: see `openstack limits show --absolute`", most, wanted)
	}
	return nil
}
