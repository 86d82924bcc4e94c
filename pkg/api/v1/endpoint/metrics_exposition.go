package endpoint

import (
	"net/http"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	dto "github.com/prometheus/client_model/go"

	"github.com/dcos-go/dcos/pkg/api"
)

// Exposition is the prometheus.Gatherer of one scrape. Unlike a registry, it neither sorts nor
// compares the samples, of which a large cluster has a hundred thousand.
type Exposition struct {
	Families []*dto.MetricFamily
	byName   map[string]*dto.MetricFamily
	pairs    map[string][]*dto.LabelPair // by the result of labels; samples share them
}

// labelSeparator occurs in no valid UTF-8.
const labelSeparator = "\xff"

// Labels returns a set of labels from names and values in turns. "" is the empty set.
func Labels(pairs ...string) string {
	valid := make([]string, len(pairs))
	for i, p := range pairs {
		valid[i] = strings.ToValidUTF8(p, "\uFFFD")
	}
	return strings.Join(valid, labelSeparator)
}

// Sample adds a sample without a value. kind and help are used the first time.
func (x *Exposition) Sample(name, help string, kind dto.MetricType, labels string) *dto.Metric {
	if x.byName == nil {
		x.byName, x.pairs = map[string]*dto.MetricFamily{}, map[string][]*dto.LabelPair{}
	}
	f := x.byName[name]
	if f == nil {
		f = &dto.MetricFamily{Name: new(name), Help: new(help), Type: new(kind)}
		x.byName[name], x.Families = f, append(x.Families, f)
	}
	pairs, known := x.pairs[labels]
	if !known {
		for rest := strings.Split(labels, labelSeparator); len(rest) > 1; rest = rest[2:] {
			pairs = append(pairs, &dto.LabelPair{Name: &rest[0], Value: &rest[1]})
		}
		x.pairs[labels] = pairs
	}
	m := &dto.Metric{Label: pairs}
	f.Metric = append(f.Metric, m)
	return m
}

// Add adds a sample of a gauge.
func (x *Exposition) Add(name, help string, value float64, labels string) {
	x.Sample(name, help, dto.MetricType_GAUGE, labels).Gauge = &dto.Gauge{Value: &value}
}

// Count adds a sample of a counter.
func (x *Exposition) Count(name, help string, value float64, labels string) {
	x.Sample(name, help, dto.MetricType_COUNTER, labels).Counter = &dto.Counter{Value: &value}
}

// Flag adds a gauge that is 1 or 0.
func (x *Exposition) Flag(name, help string, is bool, labels string) {
	value := 0.0
	if is {
		value = 1
	}
	x.Add(name, help, value, labels)
}

// Gather implements prometheus.Gatherer.
func (x *Exposition) Gather() ([]*dto.MetricFamily, error) { return x.Families, nil }

// ServeHTTP answers in the format that the scraper asks for.
func (x *Exposition) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w, end := api.Compress(w, r)
	defer end()
	promhttp.HandlerFor(x, promhttp.HandlerOpts{DisableCompression: true}).ServeHTTP(w, r)
}
