//go:build race

package membership

import "runtime"

// crowd is smaller under the race detector, which cannot follow as many
// goroutines.
const crowd = 25

// With several threads, Go 1.26's race detector now and then crashes in a synctest bubble.
// go.dev/issue/78156 reports a similar crash.
func init() { runtime.GOMAXPROCS(1) }
