package monitoring

import (
	"testing"

	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestAFullDiskNeedsAttention(t *testing.T) {
	t.Parallel()
	v := v1test.NewWorld(t).View()
	for u, want := range map[client.Usage]int{
		{DiskBytes: 1 << 30}:                          0, // its size is not known
		{DiskBytes: 1 << 20, DiskTotal: 64 << 20}:     0,
		{DiskBytes: 999 << 30, DiskTotal: 1000 << 30}: 0,
		{DiskBytes: 1020 << 20, DiskTotal: 1 << 30}:   1,
	} {
		s := &server{Server: endpoint.NewServer(endpoint.Config{
			ShortOfDisk: func(int64) []dcos.NodeID { return []dcos.NodeID{"n1", "removed"} },
			Usage:       func(dcos.NodeID) (client.Usage, bool) { return u, true },
		})}
		if rows := s.diskAttention(v); len(rows) != want {
			t.Errorf("%+v gives %+v", u, rows)
		}
	}
}
