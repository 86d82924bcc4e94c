package container

import (
	"slices"
	"testing"
)

func TestFilterRefusesIoctlsThatChangeQuotasAndNoOthers(t *testing.T) {
	t.Parallel()
	const upper = 0x1_4008_0000 // bits that the kernel ignores or checks in part
	for n := range uint64(1 << 16) {
		allowed := slices.ContainsFunc(conditions, func(c condition) bool { return c.call == "ioctl" && (upper|n)&c.mask == c.value })
		if want := n != 0x5820 && n != 0x6602; allowed != want {
			t.Fatalf("ioctl %#x: allowed %t, want %t", n, allowed, want)
		}
	}
}
