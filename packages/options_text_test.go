package packages_test

import (
	"encoding/json"
	"testing"

	"github.com/dcos-go/dcos/packages"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
)

// awkward is a text that means something in every format that packages write.
const awkward = "a'b\"c\\d $(id) `id` <&> {{x}} Köln"

// A text that is in the environment and not in the command cannot become code.
func TestTextOptionsOfAppsArriveAsTheyAreAndStayOutOfTheCommand(t *testing.T) {
	t.Parallel()
	c := load(t)
	for _, p := range c.Search("") {
		if p.Service != "" {
			continue
		}
		render := func(options any) (cmd string, env map[string]string, err error) {
			text, err := json.Marshal(options)
			if err != nil {
				t.Fatal(err)
			}
			doc, err := p.Render(packages.Source, text, "")
			if err != nil {
				return "", nil, err
			}
			a, err := app.Parse(doc)
			return a.Cmd, a.Env, err
		}
		usual, _, err := render(map[string]any{})
		if err != nil {
			t.Fatal(err)
		}
		var schema struct {
			Properties map[string]struct {
				Properties map[string]struct{ Type string }
			}
		}
		if err := json.Unmarshal(p.Config, &schema); err != nil {
			t.Fatal(err)
		}
		for section, s := range schema.Properties {
			for name, o := range s.Properties {
				const text = "/" + awkward + "\nmore"
				cmd, env, err := render(map[string]any{section: map[string]any{name: text}})
				if o.Type != "string" || err != nil {
					continue // refused
				}
				arrived := false
				for _, v := range env {
					arrived = arrived || v == text
				}
				if !arrived || cmd != usual {
					t.Errorf("%s: %s.%s gives the environment %q and the command %s", p.Name, section, name, env, cmd)
				}
			}
		}
	}
}
