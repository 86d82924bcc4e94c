package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestEachNetworkVolumeHasOneDriver(t *testing.T) {
	for entries, want := range map[string]string{
		"nfs:files:/export/ vers=4.1 hard,nfs:files:/other": "[{nfs files /export [vers=4.1 hard]} {nfs files /other []}]",
		"nfs:files:/,nfs:files:/a":                          "overlaps",
		"directory:a:/mnt,directory:b:/mnt/b":               "overlaps",
		"program:a:/x,plugin:a:/y":                          "overlaps",
		"directory:nfs:/mnt":                                "other than nfs",
		"directory:a:mnt":                                   "absolute path",
	} {
		c := Config{VolumeDrivers: strings.Split(entries, ",")}
		if got := fmt.Sprint(c.Drivers()); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", entries, got, want)
		}
	}
}
