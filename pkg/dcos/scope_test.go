package dcos_test

import (
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// Grants on logs and files rely on this: no id names one app here and another sandbox on an agent.
func FuzzTheAppOfATask(f *testing.F) {
	id := string(dcos.NewTaskID("/shop/web", 1, 0, 1))
	for _, seed := range []string{id, id + "/../x._app.1", "shop_.._x.instance-1._app.1", "shop.instance-1_x.instance-2.c.3", ""} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		app := dcos.TaskID(text).App()
		if app != "" && (strings.Contains(text, "/") || dcos.NewTaskID(app, 1, 0, 1).App() != app) {
			t.Fatalf("%q belongs to %q", text, app)
		}
	})
}
