package traffic_test

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/traffic"
)

func withVIP(value string) *dcos.App {
	return &dcos.App{ID: "/a", Ports: []dcos.PortDef{{Protocol: "tcp", Labels: map[string]string{"VIP_0": value}}}}
}

func TestVirtualIPsAreNamedAsInDCOS(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"/web:80":          "web.marathon.l4lb.thisdcos.directory:80",
		"web:65535":        "web.marathon.l4lb.thisdcos.directory:65535",
		"/shop/web:80":     "shopweb.marathon.l4lb.thisdcos.directory:80",
		"/api.My_Kafka:80": "api.my-kafka.marathon.l4lb.thisdcos.directory:80",
		"/_a_:1":           "a.marathon.l4lb.thisdcos.directory:1",
		"7:80":             "7.marathon.l4lb.thisdcos.directory:80",
		"1.2.3.4:5000":     "1.2.3.4:5000",
		"10.9.8.7:443":     "10.9.8.7:443",
		"198.19.0.53:53":   "198.19.0.53:53",
	} {
		a := withVIP(value)
		if got := traffic.VIPs(a); len(got) != 1 || got[0].String() != want || traffic.VIPProblems(a) != nil {
			t.Errorf("%s: %v %q, want %s", value, got, traffic.VIPProblems(a), want)
		}
	}
	a := withVIP("broker:9092")
	a.Member = &dcos.Member{Service: "/prod/kafka"}
	if got := fmt.Sprint(traffic.VIPs(a)); got != "[broker.prodkafka.l4lb.thisdcos.directory:9092]" {
		t.Errorf("a service has %s", got)
	}
}

func TestBadLabelsOfVirtualIPsAreNamedAndHaveNoEffect(t *testing.T) {
	t.Parallel()
	for value, want := range map[string]string{
		"": "NAME:PORT", "/web": "NAME:PORT", ":80": "NAME:PORT", "/web:0": "NAME:PORT", "/web:65536": "NAME:PORT", "[fd00::1]:80": "NAME:PORT",
		"/:80": "no name in DNS", "a..b:80": "no name in DNS", "a b:80": "no name in DNS", "wéb:80": "no name in DNS",
		strings.Repeat("a", 64) + ":80": "no name in DNS", strings.Repeat("a.", 120) + "a:80": "no name in DNS",
		"1.2.3:80": "not an IPv4 address", "1.2.3.04:80": "not an IPv4 address",
		"127.0.0.1:8443": "loopback", "169.254.1.1:80": "link-local", "168.63.129.16:80": "metadata", "0.0.0.0:80": "without an address",
		"224.0.0.1:8000": "multicast", "255.255.255.255:8000": "broadcast", "8.8.8.8:53": "may depend", "10.0.0.9:123": "may depend",
	} {
		a := withVIP(value)
		got := traffic.VIPProblems(a)
		if len(got) != 1 || !strings.Contains(got[0], want) || !strings.Contains(got[0], "VIP_0") || traffic.VIPs(a) != nil {
			t.Errorf("%q: %v %q, want a problem with %q", value, traffic.VIPs(a), got, want)
		}
	}
}

func TestVirtualIPsFollowThePortsAndTheirProtocols(t *testing.T) {
	t.Parallel()
	pod := &dcos.Pod{Containers: []dcos.PodContainer{{Endpoints: []dcos.Endpoint{
		{Name: "hidden", Protocol: "tcp", Labels: map[string]string{"VIP_9": "/h:1"}},
		{Name: "a", Protocol: "udp", Mapped: true, Labels: map[string]string{"vip": "/a:53", "VIP_1": "a:53", "other": "x"}},
		{Name: "b", Protocol: "udp,tcp", Mapped: true, Labels: map[string]string{"VIP_0": "/b:1"}},
	}}}}
	a := &dcos.App{Pod: pod, Ports: pod.Ports(), Labels: map[string]string{"VIP_5": "/c:1", "vipers": "3"}}
	want := []traffic.VIP{{Name: "a.marathon", Port: 53, UDP: true}, {Name: "b.marathon", Port: 1, Index: 1, TCP: true, UDP: true}}
	if got := traffic.VIPs(a); !slices.Equal(got, want) {
		t.Errorf("got %#v", got)
	}
	if got := traffic.VIPProblems(a); len(got) != 2 || !strings.Contains(got[0], "labels of a port") || !strings.Contains(got[1], "hostPort") {
		t.Errorf("problems: %q", got)
	}
}

func TestAnAppHasABoundedNumberOfVirtualIPs(t *testing.T) {
	t.Parallel()
	a := withVIP("/a:1")
	for i := range 2 * traffic.MaxVIPs {
		a.Ports[0].Labels[fmt.Sprint("VIP_", i)] = fmt.Sprintf("/a%d:1", i)
	}
	if n, problems := len(traffic.VIPs(a)), traffic.VIPProblems(a); n != traffic.MaxVIPs || len(problems) != 1 {
		t.Errorf("%d virtual IPs, problems %q", n, problems)
	}
}

func FuzzParseVIP(f *testing.F) {
	f.Add("/shop/web_1.x:80", "")
	f.Add("1.2.3.4:5000", "/kafka")
	f.Add("/1.2.3:80", "/4")
	f.Fuzz(func(t *testing.T, value, service string) {
		v, err := traffic.ParseVIP(value, dcos.AppID(service))
		if err != nil {
			return
		}
		if addr, err := netip.ParseAddr(v.Name); err == nil && (addr.String() != v.Name || !addr.IsGlobalUnicast() || !strings.HasPrefix(value, v.Name+":")) {
			t.Errorf("%q gives the address %s", value, v.Name)
		}
		if v.Port == 0 || len(traffic.VIPHost(v.Name)) > 253 || strings.Trim(v.Name, "abcdefghijklmnopqrstuvwxyz0123456789-.") != "" {
			t.Errorf("%q gives %+v", value, v)
		}
	})
}
