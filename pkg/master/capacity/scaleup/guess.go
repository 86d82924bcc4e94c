package scaleup

import (
	"fmt"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// DiskGuess says of which type of a pool the disk is only assumed, with the next step, or returns "".
func (s *Templates) DiskGuess(pool *dcos.Pool) string {
	for _, t := range pool.Types {
		if t.Size.Disk == 0 && pool.Provider.DiskGiB() == 0 && s.joined[[2]string{pool.Name, t.Name}] == nil {
			return fmt.Sprintf("%d GiB of disk for %s is a guess: give the type its diskGiB in the file of pool %s", assumedDiskGiB, t.Name, pool.Name)
		}
	}
	return ""
}
