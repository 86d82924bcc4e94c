package openstack

import (
	"context"
	"encoding/json"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/dcos-go/dcos/pkg/cloud"
	"github.com/dcos-go/dcos/pkg/cloud/account"
	"github.com/dcos-go/dcos/pkg/input"
)

// The longest list that is read.
const maxPages, maxItems = 1000, 100_000

// idsLife is how long an image that was replaced under its name goes unnoticed.
const idsLife = 30 * time.Second

var errNoService = errors.New("its catalog has no such service")

// listOf returns all items at a path such as "servers/detail", or an error. It does not follow
// the links to further pages, which name the wrong host behind many proxies.
func listOf[T any](ctx context.Context, service *gophercloud.ServiceClient, path string, query url.Values, id func(*T) string) ([]T, error) {
	if service == nil {
		return nil, errNoService
	}
	key, _, _ := strings.Cut(strings.ReplaceAll(path, "-", "_"), "/")
	if query == nil {
		query = url.Values{}
	}
	var all []T
	for n := 0; n < maxPages && len(all) <= maxItems; n++ {
		var (
			page  map[string]json.RawMessage
			items []T
			links []gophercloud.Link
		)
		if err := read(ctx, service, strings.TrimSuffix(path+"?"+query.Encode(), "?"), &page); err != nil {
			return nil, err
		}
		if json.Unmarshal(page[key], &items) != nil || items == nil {
			return nil, errors.New("it is no list of " + key)
		}
		if raw := page[key+"_links"]; raw != nil && json.Unmarshal(raw, &links) != nil {
			return nil, errors.New("it does not say whether the list continues")
		}
		all = append(all, items...)
		if len(items) == 0 || !slices.ContainsFunc(links, func(l gophercloud.Link) bool { return l.Rel == "next" }) {
			return all, nil
		}
		last := id(&items[len(items)-1])
		if last == query.Get("marker") {
			break
		}
		query.Set("marker", last)
	}
	return nil, errors.New("the list does not end")
}

func read(ctx context.Context, service *gophercloud.ServiceClient, path string, into any) error {
	if service == nil {
		return errNoService
	}
	_, err := service.Get(ctx, service.ServiceURL(path), into, nil) //nolint:bodyclose // the SDK closes it
	return err
}

// ids are what Nova calls the things that a pool names.
type ids struct {
	flavors  []flavor
	image    string
	networks []string
}

type flavor struct {
	ID, Name         string
	VCPUs, RAM, Disk int32 // RAM in MiB, Disk in GiB
}

// named is an image, a network or a security group.
type named struct{ ID, Name string }

func isUUID(text string) bool {
	return regexp.MustCompile(`^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$`).MatchString(text)
}

// lookUp asks the image and network services only for names, so that ids work without them.
func (p *project) lookUp(ctx context.Context, s *session) (*ids, error) {
	out := &ids{image: p.spec.Image, networks: slices.Clone(p.spec.Networks)}
	var err error
	if out.flavors, err = listOf(ctx, s.compute, "flavors/detail", nil, func(f *flavor) string { return f.ID }); err != nil {
		return nil, p.explainRead("to list flavors", err)
	}
	if !isUUID(out.image) {
		if out.image, err = p.idOf(ctx, s.image, "image", url.Values{"name": {out.image}, "status": {"active"}}); err != nil {
			return nil, err
		}
	}
	for i, name := range out.networks {
		if isUUID(name) {
			continue
		}
		if out.networks[i], err = p.idOf(ctx, s.network, "network", url.Values{"name": {name}}); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// idOf returns the id of the one image or network with the name in a query.
func (p *project) idOf(ctx context.Context, service *gophercloud.ServiceClient, kind string, query url.Values) (string, error) {
	name := query.Get("name")
	found, err := listOf(ctx, service, kind+"s", query, func(n *named) string { return n.ID })
	if err != nil {
		e := p.explainRead("to list "+kind+"s", err)
		return "", cloud.Errorf(e.Kind, "%s, or give the %s by its id", e.Words, kind)
	}
	switch found = slices.DeleteFunc(found, func(n named) bool { return n.Name != name }); len(found) {
	case 0:
		return "", unknown(kind, name)
	case 1:
		return found[0].ID, nil
	}
	return "", cloud.Errorf(cloud.Invalid, "OpenStack has %d %ss named %s: give one by its id", len(found), kind, name)
}

func unknown(kind, name string) error {
	return cloud.Errorf(cloud.Invalid, "OpenStack has no %s %s for this project: see `openstack %[1]s list`", kind, name)
}

// flavor returns the flavor with a name or an id.
func (k *ids) flavor(name string) (flavor, error) {
	var names []string
	for _, f := range k.flavors {
		if f.Name == name {
			return f, nil
		}
		names = append(names, f.Name)
	}
	if i := slices.IndexFunc(k.flavors, func(f flavor) bool { return f.ID == name }); i >= 0 {
		return k.flavors[i], nil
	}
	if near := input.Nearest(name, names); near != "" {
		return flavor{}, cloud.Errorf(cloud.Invalid, "OpenStack has no flavor %s for this project: did you mean %s?", name, account.Quote(near))
	}
	return flavor{}, unknown("flavor", name)
}
