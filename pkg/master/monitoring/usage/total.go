package usage

// AllTraffic returns the key of the requests to all apps together. It has no latencies.
func AllTraffic() Key { return Key{Of: Traffic, ID: "/"} }

// WithAllTraffic appends their sum to the samples of a Meter. Recording it keeps the requests to
// apps that are removed later, and spares readers a pass over all apps.
func WithAllTraffic(apps []Sample) []Sample {
	sum, all := Unknown(), Unknown()
	for _, s := range apps {
		sum = sum.Plus(s.Point)
	}
	all[Requests], all[Errors] = sum[Requests], sum[Errors]
	return append(apps, Sample{AllTraffic(), all})
}
