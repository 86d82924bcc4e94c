package poolfile

import (
	"fmt"
	"strings"

	"github.com/dcos-go/dcos/pkg/resource"
)

// baselineOf returns the CPUs that a burstable type of EC2 or Azure may use all the time, or 0 if they
// are not known. Their APIs tell only how many it has.
func baselineOf(name string) (cpus resource.Scalar, burstable bool) {
	switch family, size, _ := strings.Cut(strings.ToLower(name), "."); family {
	case "t2":
		return map[string]resource.Scalar{"nano": 50, "micro": 100, "small": 200, "medium": 400, "large": 600, "xlarge": 900, "2xlarge": 1360}[size], true
	case "t3", "t3a", "t4g":
		return map[string]resource.Scalar{"nano": 100, "micro": 200, "small": 400, "medium": 400, "large": 600, "xlarge": 1600, "2xlarge": 3200}[size], true
	default:
		return 0, strings.HasPrefix(family, "standard_b")
	}
}

// baseline is baselineOf with the CPUs that the provider tells and the price list has. Fewer in the list
// are a baseline too. It says what follows, unless the file gives the CPUs.
func (c *completion) baseline(t typeOrName, told, listed resource.Scalar) (cpus resource.Scalar, burstable bool) {
	if cpus, burstable = baselineOf(t.Name); listed > 0 && listed < told {
		cpus, burstable = listed, true
	}
	switch {
	case !burstable || t.CPUs > 0:
	case cpus > 0:
		c.remarks = append(c.remarks, fmt.Sprintf("%s is burstable, so it is planned and offered with its baseline of %s CPUs; "+
			"to use more, set cpus, and a pricePerHour that includes the credits", t.Name, cpus))
	default:
		c.remarks = append(c.remarks, t.Name+" is burstable, and its baseline is not known: set cpus to what it may use all the time, or busy tasks will be throttled")
	}
	return cpus, burstable
}
