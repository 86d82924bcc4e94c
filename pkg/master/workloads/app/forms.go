package app

import (
	"slices"
	"strings"
)

// The values of fields that choose among words.
var (
	checkProtocols = strings.Fields("HTTP HTTPS TCP GRPC GRPCS COMMAND MESOS_HTTP MESOS_HTTPS MESOS_TCP MESOS_GRPC MESOS_GRPCS")
	portProtocols  = []string{"tcp", "udp", "udp,tcp", "tcp,udp"}
	killSelections = []string{"YOUNGEST_FIRST", "OLDEST_FIRST"}
)

// choices lists the fields whose values Marathon read in any case, each with the field
// that contains it.
var choices = map[[2]string][]string{
	{"", "killSelection"}:                 killSelections,
	{"scheduling", "killSelection"}:       killSelections,
	{"", "unreachableStrategy"}:           {"disabled"},
	{"scheduling", "unreachableStrategy"}: {"disabled"},
	{"healthChecks", "protocol"}:          checkProtocols,
	{"healthChecks", "ipProtocol"}:        {"IPv4", "IPv6"},
	{"readinessChecks", "protocol"}:       checkProtocols,
	{"http", "scheme"}:                    checkProtocols,
	{"portDefinitions", "protocol"}:       portProtocols,
	{"portMappings", "protocol"}:          portProtocols,
	{"ports", "protocol"}:                 portProtocols,
	{"endpoints", "protocol"}:             portProtocols,
	{"container", "type"}:                 {"DOCKER", "MESOS"},
	{"docker", "network"}:                 {"HOST", "BRIDGE", "USER", "NONE"},
	{"image", "kind"}:                     {"DOCKER"},
	{"networks", "mode"}:                  {"host", "container/bridge", "container"},
	{"volumes", "mode"}:                   {"RW", "RO"},
	{"persistent", "type"}:                {"root", "path", "mount"},
	{"residency", "taskLostBehavior"}:     {waitForever, relaunchAfter},
	{"ipcInfo", "mode"}:                   {"PRIVATE", "SHARE_PARENT"},
	{"scaling", "kind"}:                   {"fixed"},
}

// normalise rewrites other forms that Marathon took, within the value of a field, to
// those that the handlers read.
func (d *draft) normalise(path, field string, v any) {
	if list, ok := v.([]any); ok {
		for i, e := range list {
			d.normalise(path+"("+itoa(i)+")", field, e)
		}
	}
	o, ok := v.(*object)
	if !ok {
		return
	}
	for _, key := range o.twice {
		d.warn(path+"/"+cut(key), "is given twice: the last one counts")
	}
	for _, key := range o.keys {
		s, isText := o.values[key].(string)
		if !isText {
			d.normalise(path+"/"+cut(key), key, o.values[key])
		}
		for _, word := range choices[[2]string{field, key}] {
			if strings.EqualFold(word, s) {
				o.values[key] = word
			}
		}
	}
	switch {
	case path == "":
		dropRepeatedURIs(o)
	case field == "persistent" && d.how.onlyDataDisks():
		d.dropChoiceOfDisk(path, o)
	}
}

// dropRepeatedURIs removes uris if it names the artifacts of fetch. Marathon wrote both.
func dropRepeatedURIs(o *object) {
	uris, _ := o.values["uris"].([]any)
	fetch, _ := o.values["fetch"].([]any)
	same := slices.EqualFunc(uris, fetch, func(uri, e any) bool {
		artifact, ok := e.(*object)
		text, isText := uri.(string)
		return ok && isText && artifact.values["uri"] == text
	})
	if same && len(uris) > 0 {
		o.values["uris"] = nil
	}
}

// dropChoiceOfDisk removes from a persistent volume what chooses among an agent's disks.
func (d *draft) dropChoiceOfDisk(path string, o *object) {
	for _, key := range []string{"type", "maxSize", "profileName", "constraints"} {
		if v := o.values[key]; v != nil && !isEmpty(v) && (key != "type" || v == "mount" || v == "path") {
			d.noEffect(path+"/"+key, "no agent offers extra disks, so the volume lies on the disk with the agent's data directory, and has the given size")
			o.values[key] = nil
		}
	}
}
