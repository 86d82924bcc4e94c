package network

import (
	"strings"
	"testing"
)

func TestABlocklistClosesNoPortButAnAllowlistDoes(t *testing.T) {
	for match, want := range map[string]int{"--match-set banned src": 0, "! --match-set office src": 1} {
		if got := parseFilter("-P INPUT ACCEPT\n-A INPUT -m set " + match + " -j DROP").closed("INPUT"); len(got) != want {
			t.Errorf("%s closes %q", match, got)
		}
	}
	if got := parseFilter("-A INPUT -m set --match-set office src -j zone\n-A zone -p tcp --dport 31001 -j TARPIT").closed("INPUT"); len(got) != 1 {
		t.Errorf("a chain for the members of a set closes %q", got)
	}
}

func FuzzParseFilter(f *testing.F) {
	f.Add("-P FORWARD DROP\n-N DOCKER\n-A FORWARD -o docker0 -j DOCKER\n-A INPUT -m comment --comment \"a b\" -j DROP")
	f.Add("-P FORWARD DROP\n-N DOCKER\n-A INPUT -p tcp --dport 80 -j ACCEPT\n-A INPUT -j a\n-A a -j a\n-A a -j DROP")
	f.Fuzz(func(t *testing.T, text string) {
		table := parseFilter(text)
		for _, rule := range table.admission("dcx", "dcy", table.gates()) {
			if strings.Contains(rule, "\n") || strings.HasSuffix(rule, "ACCEPT") && !strings.Contains(rule, " dc") {
				t.Errorf("the rule %q", rule)
			}
		}
	})
}
