package names

import (
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
	"github.com/dcos-go/dcos/pkg/state"
)

// The short names of the overlay are ALIAS.NETWORK in dcos.AliasZone. A task has the domains
// of its networks in its search list, so that it finds them by the alias alone.

// aliased parses NETWORK or ALIAS.NETWORK.
func aliased(name string) (query, bool) {
	if !strings.Contains(name, ".") {
		return query{kind: parent}, true
	}
	return query{kind: alias, path: name}, true
}

// aliasKey returns the key of ALIAS.NETWORK. No id has it.
func aliasKey(name string) string { return "/alias/" + name }

// aliasKeys returns the keys of an app's short names on all of its networks.
func aliasKeys(row *state.AppRow) (keys []string) {
	if !row.App.Named() && row.App.Framework == nil {
		return nil
	}
	all := row.App.Aliases
	if slices.ContainsFunc(all, func(name string) bool { return strings.Contains(name, ".") }) {
		all = append(slices.Clip(all), dnsname.Dotted)
	}
	for _, alias := range all {
		for _, network := range row.App.Overlay.Names() {
			keys = append(keys, aliasKey(alias+"."+network))
		}
	}
	return keys
}

// updateAliases files an app under the keys of its short names, and returns those that it had
// or has if they differ.
func (x *Index) updateAliases(id dcos.AppID, keys []string) []string {
	old := x.aliases[id]
	if slices.Equal(old, keys) {
		return nil
	}
	for _, key := range old {
		x.unfile(key, id)
	}
	for _, key := range keys {
		x.apps[key] = append(x.apps[key], id)
	}
	if x.aliases[id] = keys; keys == nil {
		delete(x.aliases, id)
	}
	return slices.Concat(old, keys)
}
