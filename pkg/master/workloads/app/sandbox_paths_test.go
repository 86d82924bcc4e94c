package app

import (
	"strings"
	"testing"
)

func TestAHostPathThatMissesThePersistentVolumeGetsAWarning(t *testing.T) {
	t.Parallel()
	for path, want := range map[string]bool{"data": false, "./data/db": false, "/srv": false, "dta": true, "database": true} {
		var r Reading
		_, err := r.Parse("", []byte(`{"id":"/db","container":{"type":"MESOS","docker":{"image":"db"},"volumes":[
			{"containerPath":"/var/db","mode":"RW","hostPath":"`+path+`"},{"containerPath":"data","mode":"RW","persistent":{"size":1}}]}}`))
		if err != nil || strings.Contains(strings.Join(r.Warnings, " "), "to keep them, use data") != want {
			t.Errorf("%s: %q, %v", path, r.Warnings, err)
		}
	}
}
