package usage

// Instances is the series of an App key that counts the tasks whose use it adds up. It takes the
// place of a series that apps do not have. Earlier releases did not record it.
const Instances = AllocatedCPUs

// MeanFor returns the cores and bytes that so many instances of an app use together, if each
// uses what one has used on average. So the history of an app that scales fits its present size.
func MeanFor(points []Point, instances int) (cpus, bytes float64, known bool) {
	var seen float64
	for _, p := range points {
		if !p.Known(CPUs) || !p.Known(Mem) {
			continue
		}
		n := float64(instances)
		if p.Known(Instances) {
			n = float64(p[Instances])
		}
		if n > 0 {
			cpus, bytes, seen = cpus+float64(p[CPUs]), bytes+float64(p[Mem]), seen+n
		}
	}
	if seen == 0 {
		return 0, 0, false
	}
	return cpus / seen * float64(instances), bytes / seen * float64(instances), true
}
