//go:build proof

package integration

import "testing"

// The page shows virtual IPs, networks, and the addresses of instances on them.
func TestTrafficInsideIsSeen(t *testing.T) { newCluster(t, 1, 1).browse(t, "inside", nil) }
