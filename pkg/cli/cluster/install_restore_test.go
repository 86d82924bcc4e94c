package cluster

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/client"
)

func TestARepeatedRestoreSucceedsOnlyIfItAsksForTheSame(t *testing.T) {
	t.Parallel()
	done := client.Recovery{From: "/nfs/masters/1-2-abc", Parts: []client.RecoveredPart{{BackupPart: client.BackupPart{Backup: "late"}}}}
	for _, c := range []struct {
		target, key, backup string
		same                bool
	}{
		{"/nfs/", "abc", "", true},
		{"/nfs", "abc", "late", true},
		{"/nfs", "abc", "early", false},
		{"/nfs", "def", "", false},
		{"/copy", "abc", "", false},
	} {
		r := restoring{keyID: c.key, restoreOrder: restoreOrder{Target: client.BackupPlace{URL: c.target}, Backup: c.backup}}
		if err := r.checkSame(done); (err == nil) != c.same || r.checkSame(client.Recovery{State: "none"}) == nil {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
