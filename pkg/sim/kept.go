package sim

import _ "embed" // for Kept

// Kept lists the seeds that have failed. Its first lines describe its format.
//
//go:embed kept.txt
var Kept string
