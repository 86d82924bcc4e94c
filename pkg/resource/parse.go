package resource

import (
	"fmt"
	"strconv"
	"strings"
)

// With returns s with the amounts that a text names in Mesos' form, as in
// "cpus:4;mem:8192;ports:[31000-32000]". Kinds that it does not name stay as they are.
func (s Set) With(text string) (Set, error) {
	for part := range strings.SplitSeq(text, ";") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		kind, value, _ := strings.Cut(part, ":")
		if Kind(kind) == Ports {
			ports, err := ParseRanges(value)
			if err != nil {
				return s, err
			}
			s.Ports = ports
			continue
		}
		number, err := strconv.ParseFloat(strings.TrimSpace(value), 64)
		if err != nil {
			return s, fmt.Errorf("%q, expected KIND:NUMBER", part)
		}
		amount, err := FromFloat(number)
		if err != nil {
			return s, fmt.Errorf("%s: %w", kind, err)
		}
		switch Kind(kind) {
		case CPUs:
			s.CPUs = amount
		case Mem:
			s.Mem = amount
		case Disk:
			s.Disk = amount
		case GPUs:
			s.GPUs = int64(number)
		default:
			return s, fmt.Errorf("%q is not one of cpus, mem, disk, gpus, ports", kind)
		}
	}
	return s, nil
}
