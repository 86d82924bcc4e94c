package app_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/workloads/app"
	"github.com/dcos-go/dcos/pkg/state"
)

const aGroup = `{"id":"shop","dependencies":["../base"],"groups":[{"id":"eu","apps":[{"id":"web","cmd":"serve","dependencies":["db","../cache","/dns","db"]}]}]}`

func TestIDsInAGroupAreRelativeToIt(t *testing.T) {
	t.Parallel()
	g, err := (&app.Reading{Strict: true}).ParseGroup(state.New().View(), "/prod", []byte(aGroup))
	if err != nil {
		t.Fatal(err)
	}
	web := g.Groups[0].Apps[0]
	if g.ID != "/prod/shop" || g.Apps != nil || !slices.Equal(g.Dependencies, []dcos.AppID{"/prod/base"}) || web.ID != "/prod/shop/eu/web" ||
		!slices.Equal(app.Render(&web).Dependencies, []string{"/prod/shop/eu/db", "/prod/shop/cache", "/dns"}) {
		t.Errorf("got %+v with %+v", g, web)
	}
	for patch, want := range map[string]int{`{"dependencies":null}`: 3, `{"dependencies":["a"]}`: 1, `{"dependencies":[]}`: 0} {
		if got, err := new(app.Reading).Merge(web, []byte(patch)); err != nil || len(got.Dependencies) != want {
			t.Errorf("%s: %v, %v", patch, got.Dependencies, err)
		}
	}
}

func TestFaultsInAGroupAreNamedByTheirPlace(t *testing.T) {
	t.Parallel()
	for doc, want := range map[string]string{
		`{"id":"/g","groups":[{"id":"h","apps":[{"id":"a","cmd":"serve","cpus":"x"}]}]}`: "/groups(0)/apps(0)/cpus",
		`{"id":"/g","apps":[{"id":"/other/a","cmd":"serve"}]}`:                           "/apps(0)/id: got /other/a, expected an id within",
		`{"id":"/g","apps":[{"id":"a","cmd":"serve"}],"groups":[{"id":"a"}]}`:            "/groups(0)/id: must be unique",
		`{"id":"/g","apps":[{"cmd":"serve"}]}`:                                           "/apps(0)/id: must be given",
		`{"id":"/g","apps":[{"id":"a","cmd":"serve","dependencies":["../../.."]}]}`:      "/apps(0)/dependencies(0)",
		`{"id":"/g","aps":[{"id":"a","cmd":"serve"}]}`:                                   `/aps: unknown field, did you mean "apps"`,
		`{"id":"/g/h","enforceRole":true}`:                                               "/enforceRole: may only be set",
		`{"id":"/g","scaleBy":-1}`:                                                       "/scaleBy",
		`{"id":"/G"}`:                                                                    "/id",
	} {
		if _, err := new(app.Reading).ParseGroup(state.New().View(), "/", []byte(doc)); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", doc, err, want)
		}
	}
}

func FuzzParseGroup(f *testing.F) {
	f.Add([]byte(aGroup))
	v := state.New().View()
	f.Fuzz(func(t *testing.T, doc []byte) {
		top, err := new(app.Reading).ParseGroup(v, "/", doc)
		if err != nil {
			return
		}
		for _, g := range top.All() {
			for i := range g.Apps {
				if err := g.Apps[i].Check(); err != nil || !state.Within(g.Apps[i].ID, top.ID) {
					t.Errorf("%s in %s: %v", g.Apps[i].ID, top.ID, err)
				}
			}
		}
	})
}
