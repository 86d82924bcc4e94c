package cmdline

import (
	"path"
	"regexp"
	"strings"
	"sync"
)

// taskParts finds the start of the instance's UUID, the container and the attempt in a
// task's id.
var taskParts = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`instance-([0-9a-f]{8})[0-9a-f-]*\.([^.]+)\.(\d+)$`)
})

// ShortTask returns what the page shows of a task's id: 1a2b3c4d.1, or for a container of
// a pod web.1a2b3c4d.1.
func ShortTask(id string) string {
	m := taskParts().FindStringSubmatch(id)
	switch {
	case m == nil:
		return id
	case m[2] == "_app":
		return m[1] + "." + m[3]
	}
	return m[2] + "." + m[1] + "." + m[3]
}

// IsTask reports whether name is a task's id, its short id, or that without the attempt. The
// page has a space behind the name of a container.
func IsTask(id, name string) bool {
	short := ShortTask(id)
	name = strings.Replace(name, " ", ".", 1)
	return id == name || short == name || strings.TrimSuffix(short, path.Ext(short)) == name
}
