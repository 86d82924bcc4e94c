//go:build root

package facts

import (
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/config"
	"github.com/dcos-go/dcos/pkg/machine/doctor"
)

func TestAdvisedRulesOpenWhatTheyNameAndAreLoadedAgain(t *testing.T) {
	t.Parallel()
	const dropping = `printf '*filter\n:INPUT DROP [0:0]\n:FORWARD DROP [0:0]\n-A INPUT -j REJECT\nCOMMIT\n' >"$0"`
	accepted := []string{
		"-A INPUT -p tcp -m tcp --dport 7444 -j ACCEPT", "-A INPUT -p tcp -m tcp --dport 7445 -j ACCEPT", "-A INPUT -i dc+ -j ACCEPT", "-A FORWARD -i dc+ -j ACCEPT",
		"-A FORWARD -o dc+ -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT", "-A FORWARD -s 10.0.0.0/24 -o dc+ -j ACCEPT",
	}
	for _, tt := range []struct {
		tool, write, load, list string
		want                    []string
	}{
		{"iptables", dropping, `iptables-restore "$0"`, "iptables-save | grep 'j ACCEPT'", accepted},
		{"iptables-legacy", dropping, `iptables-legacy-restore -w <"$0"`, "iptables-legacy-save | grep 'j ACCEPT'", accepted},
		{
			"nftables", `printf 'flush ruleset; table inet t { chain i { type filter hook input priority 0; policy drop; }
				chain f { type filter hook forward priority 0; policy drop; }; }' >"$0"`,
			`nft -f "$0"`, `nft list ruleset | grep accept | tr -d '\t'`,
			[]string{
				"tcp dport 7444 accept", "tcp dport 7445 accept", `iifname "dc*" accept`, `iifname "dc*" accept`,
				`oifname "dc*" ct state established,related accept`, `oifname "dc*" ip saddr 10.0.0.0/24 accept`,
			},
		},
	} {
		t.Run(tt.tool, func(t *testing.T) {
			t.Parallel()
			runtime.LockOSThread() // never unlocked: the namespace ends with the thread
			if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(t.TempDir(), "saved rules")
			sh := func(script string) string {
				out, err := exec.Command("sh", "-ec", script, file).CombinedOutput()
				if err != nil {
					t.Fatalf("%s: %v\n%s", script, err, out)
				}
				return strings.TrimSpace(string(out))
			}
			sh("ip link set lo up; ip link add up0 up type bridge; ip addr add 10.0.0.1/24 dev up0; " + tt.write + "; " + tt.load)
			for _, command := range advice(t, tt.tool, file, doctor.Probe{Port: 7444}, doctor.Probe{Port: 7445}) {
				sh(command)
			}
			for _, script := range []string{tt.list, tt.load + "; " + tt.list} {
				if got := slices.Sorted(strings.SplitSeq(sh(script), "\n")); !slices.Equal(got, slices.Sorted(slices.Values(tt.want))) {
					t.Errorf("%s: got %q, want %q", script, got, tt.want)
				}
			}
			if more := advice(t, tt.tool, file); more != nil {
				t.Errorf("the doctor still advises %q", more)
			}
		})
	}
}

// advice returns the doctor's commands for the firewall of this thread, as if it were loaded from a file.
func advice(t *testing.T, tool, file string, lost ...doctor.Probe) (commands []string) {
	t.Helper()
	f := doctor.Facts{Root: true, Address: "10.0.0.1"}
	readFirewalls(t.Context(), &f, config.Config{BridgeSubnet: config.DefaultBridgeSubnet})
	for _, walls := range [][]doctor.Firewall{f.Firewalls, f.Forwarding} {
		if len(walls) != 1 || walls[0].Tool != tool {
			t.Fatalf("found %v, want %s", walls, tool)
		}
		walls[0].Saved = file
	}
	rows, _ := doctor.Examine([]doctor.Machine{{Address: f.Address, Facts: f, Tried: lost}}, "")
	for _, r := range rows {
		if r.Area == "ports" {
			commands = append(commands, r.Command)
		}
	}
	return commands
}
