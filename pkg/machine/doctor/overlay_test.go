package doctor

import (
	"slices"
	"strings"
	"testing"
)

func TestDoctorNamesTheFirstThingInTheWayOfTheOverlayAndTheEdge(t *testing.T) {
	t.Parallel()
	wall := []Firewall{{Tool: "nftables", Chain: "inet filter in"}}
	for _, tt := range []struct {
		lost        []string
		walls       []Firewall
		inUse       bool
		level, want string
	}{
		{nil, wall, true, "", ""},
		{[]string{ProbeTunnel, ProbeFull}, nil, false, Warn, "allow UDP port 4789 between the agents"},
		{[]string{ProbeTunnel, ProbeFull, ProbeOverlay}, wall, true, Bad, "nft 'insert rule inet filter in udp dport 4789 accept'"},
		{[]string{ProbeFull, ProbeOverlay}, wall, true, Bad, "packets of 1500 bytes from 10.0.0.5"},
		{[]string{ProbeOverlay}, wall, true, Bad, `iifname "dc*" accept`},
		{[]string{ProbeOverlay}, nil, true, Bad, "overlay_offload"},
		{[]string{ProbeEdge}, wall, false, Warn, "tcp dport 80 accept; insert rule inet filter in tcp dport 443 accept"},
	} {
		all := cluster(2)
		for i := range all[3:] {
			f := &all[3+i].Facts
			f.MTU, f.TaskPorts = 1500, []TaskPorts{{31000, 32000, 32000}}
			if tt.inUse {
				f.OverlayAddress, f.OverlayMTU = "10.192.0.1", 1450
			}
		}
		m := &all[3]
		m.Facts.Firewalls, m.Facts.EdgePorts = tt.walls, []int{80, 443}
		for _, probes := range Probes(all) {
			for _, p := range probes {
				if p.OK = !slices.Contains(tt.lost, p.Kind); p.To == m.Address {
					m.Tried = append(m.Tried, p)
				}
			}
		}
		if slices.Contains(tt.lost, ProbeTunnel) { // so the answers to its own connections are lost too
			all[4].Tried = []Probe{{From: m.Address, To: all[4].Address, Kind: ProbeOverlay}}
		}
		rows, _ := Examine(all, "")
		if len(rows) != min(len(tt.lost), 1) || len(rows) == 1 && (rows[0].Level != tt.level || !strings.Contains(rows[0].What+rows[0].Fix, tt.want)) {
			t.Errorf("without %v the doctor finds %+v, want %s and %q", tt.lost, rows, tt.level, tt.want)
		}
	}
}
