package network

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"testing"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/machine/nft"
)

// packet is the first packet of a forwarded connection.
type packet struct {
	from string // interface
	to   netip.AddrPort
}

// verdict evaluates the rules of a chain for a packet, without a kernel.
func verdict(t *testing.T, rules [][]expr.Any, p packet) expr.VerdictKind {
	t.Helper()
	for _, rule := range rules {
		if v, ok := apply(t, rule, p); ok {
			return v
		}
	}
	return expr.VerdictAccept
}

func apply(t *testing.T, rule []expr.Any, p packet) (expr.VerdictKind, bool) {
	t.Helper()
	var reg []byte
	for _, e := range rule {
		is := true
		switch e := e.(type) {
		case *expr.Meta:
			reg = make([]byte, 16)
			if e.Key == expr.MetaKeyIIFNAME {
				copy(reg, p.from)
			} else {
				copy(reg, "eth0")
			}
		case *expr.Payload:
			header := append(make([]byte, nft.To), p.to.Addr().AsSlice()...)
			if e.Base == expr.PayloadBaseTransportHeader {
				header = binary.BigEndian.AppendUint16(make([]byte, 2), p.to.Port())
			}
			reg = header[e.Offset : e.Offset+e.Len]
		case *expr.Ct: // the connection is new, and its destination is unchanged
			reg = make([]byte, 4)
		case *expr.Bitwise:
			masked := make([]byte, e.Len)
			for i := range masked {
				masked[i] = reg[i]&e.Mask[i] ^ e.Xor[i]
			}
			reg = masked
		case *expr.Cmp:
			is = bytes.Equal(reg[:len(e.Data)], e.Data) == (e.Op == expr.CmpOpEq)
		case *expr.Range:
			is = bytes.Compare(reg, e.FromData) >= 0 && bytes.Compare(reg, e.ToData) <= 0
		case *expr.Verdict:
			return e.Kind, true
		default:
			t.Fatalf("the rules use %T", e)
		}
		if !is {
			return 0, false
		}
	}
	return 0, false
}

// Case 33: tasks cannot connect to the services through which a cloud gives secrets to
// its machines.
func TestRulesCloseTheServicesOfCloudsToTasks(t *testing.T) {
	var forward [][]expr.Any
	for _, c := range chains(rules{links: "dc01234", subnet: netip.MustParsePrefix("172.31.254.0/24")}, mapOf(&nftables.Table{})) {
		if c.Chain.Name == "forward" {
			forward = c.Rules
		}
	}
	for _, tt := range []struct {
		from, to string
		want     expr.VerdictKind
	}{
		{"dc0123456789abc", "169.254.169.254:80", expr.VerdictDrop},
		{"dc0123456789abc", "100.100.100.200:80", expr.VerdictDrop},
		{"dc0123456789abc", "168.63.129.16:80", expr.VerdictDrop},
		{"dc0123456789abc", "168.63.129.16:32526", expr.VerdictDrop},
		{"dc0123456789abc", "168.63.129.16:53", expr.VerdictAccept},
		{"dc0123456789abc", "100.100.100.200:53", expr.VerdictDrop},
		{"dc0123456789abc", "100.100.100.201:80", expr.VerdictAccept},
		{"dc0123456789abc", "192.0.2.1:80", expr.VerdictAccept},
		{"br0", "168.63.129.16:80", expr.VerdictAccept}, // not a task's interface
	} {
		if got := verdict(t, forward, packet{tt.from, netip.MustParseAddrPort(tt.to)}); got != tt.want {
			t.Errorf("from %s to %s: verdict %d, want %d", tt.from, tt.to, got, tt.want)
		}
	}
	for _, s := range dcos.CloudServices() {
		if ip := s.Addrs.Addr(); ip.Is4() && verdict(t, forward, packet{"dc0123456789abc", netip.AddrPortFrom(ip, 443)}) != expr.VerdictDrop {
			t.Errorf("tasks can connect to %s", ip)
		}
	}
}
