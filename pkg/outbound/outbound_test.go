package outbound

import (
	"errors"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// This calls the check that runs before a connection is made. It connects to
// nothing.
func TestFetchConnectsToNoServiceOfACloud(t *testing.T) {
	for addr, refused := range map[string]bool{
		"169.254.169.254:80": true, "[fe80::a9fe:a9fe%eth0]:80": true, "[::ffff:169.254.169.254]:80": true,
		"168.63.129.16:80": true, "[::ffff:168.63.129.16]:80": true, "100.100.100.200:80": true, "[fd00:ec2::254]:80": true, "[fd20:ce::254]:80": true,
		"192.0.2.1:80": false, "10.0.0.1:80": false, "100.100.100.201:80": false, "[fd00::1]:80": false, "[2001:db8::1]:443": false,
	} {
		if err := checkAddress(addr, nil); refused != errors.Is(err, dcos.ErrDenied) || !refused && err != nil {
			t.Errorf("%s: %v, want refused %t", addr, err, refused)
		}
	}
}
