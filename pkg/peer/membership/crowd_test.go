//go:build !race

package membership

import "github.com/dcos-go/dcos/pkg/sim/sizetest"

// crowd is how many members the large tests have.
var crowd = sizetest.Pick(25, 100)
