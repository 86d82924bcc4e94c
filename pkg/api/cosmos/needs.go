package cosmos

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/catalog"
)

// What an app's command, environment and artifacts tell about its needs.
var (
	// linksMesos is the library with which a program registers with a Mesos master.
	linksMesos = regexp.MustCompile(`MESOS_NATIVE_JAVA_LIBRARY`)
	// namesMesos may also be that of a program that only reads from Mesos, or can do without.
	namesMesos = regexp.MustCompile(`libmesos|zk://[\w.:,-]{1,200}/mesos\b|\.mesos:5050|MESOS_(MASTER|ROLE|PRINCIPAL|AUTHENTICAT\w*)|\w{1,40}-mesos-`)
	// namesZooKeeper is the ZooKeeper on the masters of DC/OS.
	namesZooKeeper = regexp.MustCompile(`(master\.mesos|leader\.mesos|zk-1\.zk):2181`)
)

// checkNeeds refuses a package whose app is a scheduler for Mesos, and warns if the app
// may need other parts of DC/OS. The flag framework alone means nothing: many plain apps
// have it.
func checkNeeds(w http.ResponseWriter, p *catalog.Package, doc []byte) error {
	var a struct {
		Cmd, Args, Env, URIs, Fetch json.RawMessage
		Labels                      map[string]any
	}
	_ = json.Unmarshal(doc, &a) // the parser of apps reports mistakes
	runs := fmt.Sprintf("%s %s %s %s %s", a.Cmd, a.Args, a.Env, a.URIs, a.Fetch)
	certain, likely := linksMesos.FindString(runs), namesMesos.FindString(runs)
	for _, label := range []string{"DCOS_COMMONS_API_VERSION", "DCOS_MIGRATION_API_VERSION"} { // of schedulers made with DC/OS' SDK
		if a.Labels[label] != nil {
			certain = "the label " + label
		}
	}
	named := a.Labels["DCOS_PACKAGE_FRAMEWORK_NAME"] != nil
	switch {
	case certain != "" || likely != "" && (p.Framework || named):
		return &apiError{
			typ: "UnsupportedOperation", data: map[string]string{"packageName": p.Name, "packageVersion": p.Version},
			message: fmt.Sprintf("package %s %s is a framework for Mesos (its app has %.60s): it needs a Mesos master to start its tasks, and this cluster has none. "+
				"`dcos package search` lists the bundled packages, which need none", p.Name, p.Version, cmp.Or(certain, likely)),
		}
	case likely != "" || p.Framework && named:
		api.Warn(w, fmt.Sprintf("package %s may want to start tasks through Mesos (its app has %.60s), which this cluster does not have",
			p.Name, cmp.Or(likely, "the label DCOS_PACKAGE_FRAMEWORK_NAME")))
	}
	if address := namesZooKeeper.FindString(runs); address != "" {
		api.Warn(w, fmt.Sprintf("package %s uses ZooKeeper at %s, where this cluster has none: install the package zookeeper and give its address in the options", p.Name, address))
	}
	return nil
}
