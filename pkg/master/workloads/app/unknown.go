package app

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/input"
)

// unknown handles a field that its object does not have. It is refused if it looks like
// a known one, misspelt or in the wrong place: the user then relies on an effect.
func (d *draft) unknown(path, key string, v any, known []string) {
	near, place := input.Misspelt(key, known), d.placeOf(path, key)
	if v == nil || isEmpty(v) || spelling(near) == spelling(key) { // it asks for nothing, or is in its place
		place = ""
	}
	if d.how.Strict && place == "" {
		near = cmp.Or(near, input.Nearest(key, known))
	}
	switch {
	case !d.how.Strict && (near == "routes" || spelling(key) == "route" || strings.HasSuffix(place, " routes")):
		// Releases without routes accept these names.
		d.warn(path, `is an unknown field and is ignored; routes belong at the top level, as in "routes": [{"host": "shop.example.com"}]`)
	case place != "":
		d.schema(path, "unknown field here: "+place)
	case near != "":
		d.schema(path, fmt.Sprintf("unknown field, did you mean %q?", near))
	case d.how.Strict:
		d.schema(path, "unknown field")
	default:
		d.warn(path, "is an unknown field and is ignored; data of your own belongs in labels")
	}
}

// placeOf tells where the meaning of a field belongs, or returns "".
func (d *draft) placeOf(path, key string) string {
	places, others := appPlaces, notOfApps
	if d.app.Pod != nil {
		places, others = podPlaces, notOfPods
	}
	switch atTop := len(path) == len(key)+1; {
	case places[spelling(key)] != "":
		return "it belongs in " + places[spelling(key)]
	case atTop && others[key] != "":
		return others[key]
	case key != "id" && (d.fields.handlers[key] != nil || d.fields.unsupported[key] != nil):
		return "it belongs at the top level of the definition"
	}
	return ""
}

// spelling returns a name without its case, separators and plural.
func spelling(name string) string {
	return strings.TrimSuffix(strings.ToLower(separators.Replace(name)), "s")
}

var separators = strings.NewReplacer("_", "", "-", "")

// bySpelling is byName with the spelling of each name.
func bySpelling(lists map[string]string) map[string]string {
	out := map[string]string{}
	for name, text := range byName(lists) {
		out[spelling(name)] = text
	}
	return out
}

// byName turns a map from texts to lists of names around.
func byName(lists map[string]string) map[string]string {
	out := map[string]string{}
	for text, names := range lists {
		for name := range strings.FieldsSeq(names) {
			out[name] = text
		}
	}
	return out
}

// appPlaces and podPlaces tell where fields belong. They leave out names such as "name"
// and "type", which people also use for notes.
var (
	appPlaces = bySpelling(map[string]string{
		"container":              "docker volumes portMappings linuxInfo",
		"container.docker":       "image forcePullImage privileged parameters network pullConfig",
		"container.portMappings": "containerPort hostPort servicePort",
		"container.volumes":      "containerPath hostPath persistent external",
		"container.linuxInfo":    "seccomp ipcInfo rlimits effectiveCapabilities boundingCapabilities",
		"upgradeStrategy":        "minimumHealthCapacity maximumOverCapacity",
		"unreachableStrategy":    "inactiveAfterSeconds expungeAfterSeconds",
		"residency":              "taskLostBehavior relaunchEscalationTimeoutSeconds",
		"healthChecks":           "gracePeriodSeconds intervalSeconds timeoutSeconds delaySeconds maxConsecutiveFailures portIndex",
		"routes":                 "stripPath proxyProtocol hsts",
		"fetch":                  "extract executable destPath checksum",

		"container.volumes, as mode RO": "readOnly",
		"fetch, as destPath":            "outputFile",
	})
	podPlaces = bySpelling(map[string]string{
		"scaling":                     "instances",
		"scheduling":                  "backoff upgrade placement killSelection unreachableStrategy",
		"scheduling, as upgrade":      "upgradeStrategy",
		"scheduling.upgrade":          "minimumHealthCapacity maximumOverCapacity",
		"scheduling.backoff":          "backoffSeconds backoffFactor maxLaunchDelay maxLaunchDelaySeconds",
		"scheduling.placement":        "constraints acceptedResourceRoles",
		"environment":                 "env",
		"routes":                      "stripPath proxyProtocol hsts",
		"a container":                 "exec resources resourceLimits image endpoints artifacts volumeMounts healthCheck lifecycle tty container",
		"a container's resources":     "cpus mem disk gpus",
		"a container's exec":          "cmd args command shell argv overrideEntrypoint",
		"a container's artifacts":     "fetch uris checksum",
		"a container's endpoints":     "ports portDefinitions portMappings containerPort hostPort",
		"a container's healthCheck":   "readinessChecks gracePeriodSeconds intervalSeconds timeoutSeconds maxConsecutiveFailures",
		"a container's lifecycle":     "killGracePeriodSeconds taskKillGracePeriodSeconds",
		"a container's volumeMounts":  "mountPath containerPath readOnly",
		"volumes, as host":            "hostPath",
		"volumes, as persistent.size": "size",
		"volumes":                     "persistent external",
	})
)

// notOfApps and notOfPods explain fields at the top level that belong to other kinds of
// documents, or are other words for known ones.
var (
	notOfApps = byName(map[string]string{
		"use cmd":                        "command",
		"use env":                        "environment",
		"use mem":                        "memory",
		"use cpus and mem":               "resources",
		"use instances":                  "replicas scaling",
		"use fetch":                      "artifacts",
		"this is a pod: add it as one":   "containers",
		"send only the object within it": "app",
		aGroup:                           "apps groups pods",
		aJob:                             "run schedules",
	})
	notOfPods = byName(map[string]string{"use scaling.instances": "replicas", aGroup: "apps groups pods", aJob: "run schedules"})
)

const (
	aGroup = "this is a group: add it with `dcos marathon group add`"
	aJob   = "this is a job: add it with `dcos job add`"
)
