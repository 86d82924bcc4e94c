// Package packages embeds the catalog that comes with the binary, in Universe's
// source layout: <Initial>/<name>/<release>/. pkg/catalog reads the files.
//
// Each package sets the command and configuration of its software itself and does
// not rely on the image's defaults.
package packages

import (
	"embed"
	"io/fs"
)

// Source is the origin of these packages that users see.
const Source = "bundled"

//go:embed [A-Z]
var files embed.FS

// AlertRules are Prometheus' rules for the cluster's metrics. The package prometheus loads them.
//
//go:embed P/prometheus/0/scripts/dcos-rules.yml
var AlertRules string

// Dashboard shows the cluster's metrics in Grafana.
//
//go:embed grafana.json
var Dashboard string

// Files returns the contents of all files by path.
func Files() map[string][]byte {
	out := map[string][]byte{}
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		out[name], err = files.ReadFile(name)
		return err
	})
	if err != nil {
		panic("packages: read an embedded file: " + err.Error())
	}
	return out
}
