// Package names decides which hosts the DNS names of apps, pods, services, masters and the
// tasks of frameworks stand for. It is a pure function of the state and knows nothing of DNS messages or
// of who asks.
//
// Names are in lower case and have no dot at the end. docs/reference/networks.md lists their forms.
package names

import (
	"slices"
	"strconv"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/dnsname"
)

// kind is what a name asks for.
type kind uint8

const (
	apps kind = iota
	leader
	masters
	oneMaster
	agents
	virtual // a virtual IP, whose name is the path
	alias   // a short name: the path is ALIAS.NETWORK
	parent  // nothing: it exists for the names below it
)

// query is a parsed name.
type query struct {
	kind   kind
	number int // of one master
	// path is the app's id in the reverse order, separated by dots. If mangled is set,
	// it may also be the label for that.
	path    string
	mangled bool
	// port and proto select ports; "" stands for all of them.
	port, proto string
	// above is set for _PROTO.PATH, which exists only for the names below it.
	above bool
	which which
	// old is set in frameworkZones, where a name that no app has may be that of a framework's task.
	old bool
}

// frameworkZones are the domains of the old forms, TASK.FRAMEWORK.ZONE.
var frameworkZones = []struct {
	name  string
	which which
}{
	{"slave.mesos", machineAddress},
	{"mesos", eitherAddress},
	{"autoip.dcos.thisdcos.directory", eitherAddress},
	{"agentip.dcos.thisdcos.directory", machineAddress},
	{"containerip.dcos.thisdcos.directory", ownAddress},
}

// parse returns the meaning of a name, or false if it has none.
func parse(name string) (query, bool) {
	switch name {
	case "leader.mesos", "marathon.mesos":
		return query{kind: leader}, true
	case "master.mesos":
		return query{kind: masters}, true
	case "slave.mesos":
		return query{kind: agents}, true
	case "dcos", "thisdcos.directory", "dcos.thisdcos.directory", "ip.thisdcos.directory", dcos.VIPZone, dcos.AliasZone:
		return query{kind: parent}, true
	}
	if text := strings.TrimSuffix(strings.TrimPrefix(name, "master"), ".mesos"); len(text) == 1 && name == "master"+text+".mesos" {
		if n, err := strconv.Atoi(text); err == nil {
			return query{kind: oneMaster, number: n}, true
		}
	}
	if rest, ok := strings.CutSuffix(name, "."+dcos.VIPZone); ok {
		return query{kind: virtual, path: rest}, true
	}
	if rest, ok := strings.CutSuffix(name, "."+dcos.AliasZone); ok {
		return aliased(rest)
	}
	if rest, ok := strings.CutSuffix(name, ".dcos"); ok {
		return selected(rest)
	}
	for _, zone := range frameworkZones {
		if name == zone.name {
			return query{kind: parent}, true
		}
		if rest, ok := strings.CutSuffix(name, "."+zone.name); ok {
			q, ok := framework(rest)
			q.which, q.old = zone.which, !q.mangled
			return q, ok
		}
	}
	return query{}, false
}

// framework parses TASK.FRAMEWORK. All apps and pods are tasks of marathon. Each service
// used to be a framework of its own.
func framework(name string) (query, bool) {
	if slices.Contains([]string{"marathon", "_tcp.marathon", "_udp.marathon"}, name) {
		return query{kind: parent}, true
	}
	task, ok := strings.CutSuffix(name, ".marathon")
	if parts := strings.SplitN(name, "._", 3); !ok && dnsname.IsService(name) && len(parts) == 3 { // _PORT._TASK._PROTO.FRAMEWORK
		proto, rest, _ := strings.Cut(parts[2], ".")
		return query{path: parts[1] + "." + rest, port: parts[0][1:], proto: proto}, isProto(proto)
	}
	if !ok {
		return selected(name)
	}
	q := query{path: task, mangled: true}
	if dnsname.IsService(task) { // _TASK._PROTO or _PORT._TASK._PROTO
		parts := strings.Split(task[1:], "._")
		if len(parts) == 3 {
			q.port, parts = parts[0], parts[1:]
		}
		if len(parts) != 2 || !isProto(parts[1]) {
			return query{}, false
		}
		q.path, q.proto = parts[0], parts[1]
	}
	return q, true
}

// selected parses PATH, _PROTO.PATH or _PORT._PROTO.PATH.
func selected(name string) (query, bool) {
	if !dnsname.IsService(name) {
		return query{path: name}, true
	}
	first, rest, _ := strings.Cut(name[1:], ".")
	if !dnsname.IsService(rest) {
		return query{path: rest, above: true}, isProto(first)
	}
	proto, path, _ := strings.Cut(rest[1:], ".")
	return query{path: path, port: first, proto: proto}, isProto(proto)
}

func isProto(text string) bool { return text == "tcp" || text == "udp" }
