package dcos

// Figure is a number that the instances of a service tell about themselves. Its values are
// never stored.
type Figure struct {
	Name  string `json:"name"`
	Title string `json:"-"`
	Unit  string `json:"-"` // bytes, seconds, percent, or "" for a count
	Total string `json:"-"` // sum, max or min: how the values of instances make that of the service
	// One of these finds it in a text: a Sample, or a regular expression with one group.
	Sample string `json:"sample,omitempty"`
	Match  string `json:"match,omitempty"`
}

// FigureQuery asks an agent for the figures of a container.
type FigureQuery struct {
	Task TaskID `json:"task"`
	// The text is the output of Argv, or else the page at Port and Path.
	Argv    []string `json:"argv,omitempty"`
	TLS     bool     `json:"tls,omitempty"`
	Port    uint16   `json:"port,omitempty"`
	Path    string   `json:"path,omitempty"`
	Figures []Figure `json:"figures"`
}

// MetricsPassword names the value of a service with which it may read the cluster's metrics.
// No package can give a value of its own this name.
const MetricsPassword = "metrics-password"

// MastersName is the name in TLS for which masters show a certificate of the cluster's own CA,
// also if the operator has given them another.
const MastersName = "masters.dcos.internal"
