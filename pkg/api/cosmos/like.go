package cosmos

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// newRelease returns the release for a new installation. That of the service which it is to be like
// needs no repository.
func (d *definer) newRelease() (*catalog.Package, error) {
	row, ok := d.view.Package(d.want.Like)
	if !ok || row.Name != d.want.Name || cmp.Or(d.want.Version, row.Version) != row.Version {
		return d.requested(d.request)
	}
	_, p, err := one(d.view, &client.PackageRequest{AppID: string(row.App)})
	if err != nil {
		return nil, err
	}
	return p.Until(d.request.patience()), nil
}

// addSecretOptions adds those of the service which a new one is to be like, unless they are chosen.
func (d *definer) addSecretOptions(p *catalog.Package, chosen map[string]any) error {
	s, ok := d.view.Service(d.want.Like)
	if !ok {
		return nil
	}
	cfg, _ := d.view.ServiceConfig(s.ID, s.Target) // the state keeps it
	for path, sealed := range cfg.Secrets {
		if _, _, named := dcos.SplitOption(sealed); named || !p.IsSecret(path) {
			continue
		}
		plain, err := d.ClusterKeys().Open(auth.ForServices, sealed)
		if err != nil {
			return fmt.Errorf("secret option %s: %w", path, err)
		}
		addOption(chosen, strings.Split(path, "."), string(plain))
	}
	return nil
}
