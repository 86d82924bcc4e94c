package app

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
)

// dottedLevel is the feature level from which masters answer short names with dots.
const dottedLevel = 5

// aliases reads the short names of an app or pod. Marathon has no such field.
func (d *draft) aliases(path string, v any) {
	d.app.Aliases = nil
	list := d.list(path, v)
	if len(list) > dcos.MaxAliases {
		d.rule(path, "got %d aliases, expected %d or less", len(list), dcos.MaxAliases)
		return
	}
	for i, e := range list {
		at := fmt.Sprintf("%s(%d)", path, i)
		name, ok := d.text(at, e)
		switch name = strings.ToLower(name); {
		case !ok, slices.Contains(d.app.Aliases, name):
		case !dnsname.ValidAlias(name):
			d.rule(at, "got %q, expected up to 63 letters, digits, dashes, underscores and dots, with a letter or digit first and after each dot, outside the cluster's own domains", cut(name))
		case strings.Contains(name, ".") && d.belowLevel(dottedLevel):
			d.warn(at, "is left out, because a name with dots needs a newer feature level: run `dcos upgrade finish`")
		default:
			d.app.Aliases = append(d.app.Aliases, name)
		}
	}
}

// checkAliases refuses short names that nobody could ask for.
func (d *draft) checkAliases() {
	if len(d.app.Aliases) > 0 && d.app.Network != dcos.NetworkOverlay {
		d.rule("/aliases", `are names on a network of the overlay: add "networks": [{"mode": "container", "name": "NAME"}]`)
	}
}
