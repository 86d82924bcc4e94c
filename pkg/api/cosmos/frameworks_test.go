package cosmos

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAnUninstallTearsAFrameworkDownOnlyIfItIsSurelyThePackages(t *testing.T) {
	t.Parallel()
	subscribe := func(id, name string) state.Command {
		return state.SubscribeFramework{Framework: dcos.Framework{ID: dcos.FrameworkID(id), Name: name, Owner: "ann", Roles: []dcos.RoleID{"*"}, Session: 1}}
	}
	own := subscribe("f", "batch")
	twin := state.PutApp{App: dcos.App{ID: "/twin", Cmd: "true", Labels: map[string]string{frameworkLabel: "batch"}}}
	uninstaller := api.Trusted{ID: "bob", Kind: auth.KindUser, Grants: []dcos.Grant{{Path: "/packages", Actions: []string{auth.ActionWrite}}}}
	for _, tt := range []struct {
		before, after []state.Command // the installation
		who           api.Authenticator
		warning       string
	}{
		{after: []state.Command{own, subscribe("g", "other")}},
		{after: []state.Command{own, subscribe("g", "batch")}, warning: "several have that name"},
		{before: []state.Command{own}, warning: "older than the app"},
		{after: []state.Command{own, twin}, warning: "another app names it too"},
		{after: []state.Command{own}, who: uninstaller, warning: "belongs to another user"},
	} {
		c, h := setup(t)
		for _, cmd := range tt.before {
			c.Do(cmd)
		}
		template := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"id":"a","cmd":"sleep 1","labels":{%q:"batch"}}`, frameworkLabel))
		post(t, h, http.StatusOK, "install", `{"package":{"packagingVersion":"4.0","name":"own","version":"1","maintainer":"m","description":"d",
			"framework":true,"marathon":{"v2AppMustacheTemplate":"`+template+`"}}}`, new(any))
		for _, cmd := range tt.after {
			c.Do(cmd)
		}
		if tt.who != nil {
			h = apitest.Handler(tt.who, Routes(Config{State: c.State(), Log: apitest.Quiet()}))
		}
		sure := tt.warning == ""
		if w := apitest.Do(h, "POST", "/package/uninstall?dryRun", `{"packageName":"own"}`); strings.Contains(w.Body.String(), "tear down framework") != sure || c.View().FrameworkRemoved("f") {
			t.Errorf("%q: the dry run says %s", tt.warning, w.Body)
		}
		w := apitest.Do(h, "POST", "/package/uninstall", `{"packageName":"own"}`)
		warning := w.Header().Get("Warning")
		if w.Code != http.StatusOK || !strings.Contains(warning, tt.warning) || sure && warning != "" {
			t.Errorf("%q: %d %s, with the warning %q", tt.warning, w.Code, w.Body, warning)
		}
		if v := c.View(); v.FrameworkRemoved("f") != sure || v.FrameworkRemoved("g") {
			t.Errorf("%q: torn down: its own %t, the other %t", tt.warning, v.FrameworkRemoved("f"), v.FrameworkRemoved("g"))
		}
	}
}
