package cosmos

import (
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/catalog"
	"github.com/dcos-go/dcos/pkg/client"
)

// ringReleases returns a cluster whose package ring has a release for each service.yaml, with
// the versions 1-0, 1-1 and so on.
func ringReleases(t *testing.T, specs ...string) (*apitest.Cluster, http.Handler) {
	t.Helper()
	files := map[string][]byte{}
	for i, spec := range specs {
		n := string(rune('0' + i))
		files["R/ring/"+n+"/package.json"] = []byte(`{"packagingVersion":"4.0","name":"ring","version":"1-` + n + `","maintainer":"m","description":"a ring","tags":[]}`)
		files["R/ring/"+n+"/config.json"], files["R/ring/"+n+"/service.yaml"] = []byte(ringConfig), []byte(spec)
	}
	cat, err := catalog.Load("bundled", files)
	if err != nil {
		t.Fatal(err)
	}
	return machines(t, cat, "n1", "n2", "n3")
}

func TestAnInstallationTakesTheNewestReleaseThatTheClusterCanRun(t *testing.T) {
	t.Parallel()
	_, h := ringReleases(t, ringService, "level: 4"+ringService, "level: 999"+ringService)
	var done client.PackageInstalled
	if post(t, h, 200, "install", `{"packageName":"ring"}`, &done); done.PackageVersion != "1-1" {
		t.Errorf("installed %s", done.PackageVersion)
	}
}

func TestAnOptionThatANewReleaseRefusesIsRemovedWithNull(t *testing.T) {
	t.Parallel()
	c, h := ringReleases(t, ringService, `level: 4
refuse: ['{{ if eq .options.nodes.word "b" }}b is no word{{ end }}']`+ringService)
	post(t, h, 200, "install", `{"packageName":"ring","packageVersion":"1-0","options":{"nodes":{"word":"b"}}}`, new(client.PackageInstalled))
	c.Settle()
	if w := apitest.Do(h, "POST", "/cosmos/service/update", `{"appId":"/ring","packageVersion":"1-1"}`); !strings.Contains(w.Body.String(), "b is no word") {
		t.Errorf("with the option: %d %s", w.Code, w.Body)
	}
	if w := apitest.Do(h, "POST", "/cosmos/service/update", `{"appId":"/ring","packageVersion":"1-1","options":{"nodes":{"word":null}}}`); w.Code != 200 {
		t.Errorf("without it: %d %s", w.Code, w.Body)
	}
}

func TestADryRunOfAnUpdateLooksPastTheQuestionToTheService(t *testing.T) {
	t.Parallel()
	c, h := ringReleases(t, "level: 4"+ringService+"\n    may-stop: safe\n    commands: {safe: x}")
	post(t, h, 200, "install", `{"packageName":"ring"}`, new(client.PackageInstalled))
	c.Settle()
	w := apitest.Do(h, "POST", "/cosmos/service/update?dryRun=1", `{"appId":"/ring","options":{"nodes":{"word":"b"}}}`)
	if !strings.Contains(w.Body.String(), "restart, one at a time: node-0, node-1, node-2") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestAJobThatIsAlreadyInstalledCanBeUninstalled(t *testing.T) {
	t.Parallel()
	c, h := ringReleases(t, "job: work\npods: {work: {image: i}}")
	post(t, h, 200, "install", `{"packageName":"ring"}`, new(client.PackageInstalled))
	c.Settle()
	var conflict client.CosmosError
	if post(t, h, 409, "install", `{"packageName":"ring"}`, &conflict); !strings.Contains(conflict.Message, "dcos package uninstall ring") {
		t.Errorf("the second installation: %s", conflict.Message)
	}
	post(t, h, 200, "uninstall", `{"packageName":"ring"}`, new(client.PackageUninstalled))
}
