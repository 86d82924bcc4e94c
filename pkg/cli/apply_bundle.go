package cli

import "github.com/dcos-go/dcos/pkg/manifest"

// bundle is what files ask of a cluster.
type bundle struct {
	source    string // the name by which the cluster remembers them
	documents []manifest.Document
	// values holds the values of secrets by their ids. Each has a document of the kind secret.
	values             map[string][]byte
	problems, warnings manifest.Problems
}
