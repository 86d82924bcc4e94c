//go:build proof

package integration

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/dcos-go/dcos/integration/hosts"
)

// diagnosis is what `dcos doctor --json` prints.
type diagnosis struct {
	Findings []struct {
		Machines                               []string
		Area, Level, What, Cause, Fix, Command string
	}
	Healthy []string
}

// doctor checks the machines of the desk's file. It leaves out what the hosts take over
// from the machine that runs the tests: a busy disk, and its limit of open files.
func (d *desk) doctor() (diagnosis, int) {
	d.t.Helper()
	out, stderr, err := d.run("doctor", "--hosts", "cluster.yaml", "--accept-new", "--json")
	code := 0
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code = exit.ExitCode()
	}
	var all diagnosis
	if err := json.Unmarshal([]byte(out), &all); err != nil {
		d.t.Fatalf("%v\n%s%s", err, out, stderr)
	}
	kept := all.Findings[:0]
	for _, f := range all.Findings {
		if !strings.Contains(f.What, "a sync takes") && !strings.Contains(f.Cause, "the system allows no more") {
			kept = append(kept, f)
		}
	}
	all.Findings = kept
	return all, code
}

// ailment is something that is wrong with a host.
type ailment struct {
	host   *hosts.Host
	script string
	what   string // how the doctor calls it
}

// mended plants faults, has the doctor find them, does what he says, and expects that
// he finds nothing any more.
func (d *desk) mended(all []*hosts.Host, faults ...ailment) {
	d.t.Helper()
	sh := func(h *hosts.Host, script string) {
		if out, stderr, err := h.Run(d.t.Context(), "sh", "-ec", script); err != nil {
			d.t.Fatalf("%s: %s: %v\n%s%s", h.Name(), script, err, out, stderr)
		}
	}
	for _, f := range faults {
		sh(f.host, f.script)
	}
	began := time.Now()
	found, code := d.doctor()
	d.t.Logf("%d machines checked in %v", len(all), time.Since(began).Round(100*time.Millisecond))
	if code != 5 || len(found.Findings) != len(faults) {
		d.t.Errorf("exit code %d, %d findings, want %d", code, len(found.Findings), len(faults))
	}
	for _, f := range faults {
		seen := false
		for _, got := range found.Findings {
			seen = seen || strings.Contains(got.What, f.what) && len(got.Machines) == 1 && got.Machines[0] == f.host.IP()
		}
		if !seen {
			d.t.Errorf("%s: not found: %s", f.host.Name(), f.what)
		}
	}
	for _, f := range found.Findings {
		d.t.Logf("%v: %s: %s\n  %s\n  %s", f.Machines, f.Level, f.What, f.Cause, f.Command)
		if f.Cause == "" || f.Command == "" {
			d.t.Errorf("%s: no cause or no cure: %+v", f.What, f)
		}
		for _, h := range all {
			if f.Command != "" && strings.Contains(strings.Join(f.Machines, " ")+" ", h.IP()+" ") {
				sh(h, f.Command)
			}
		}
	}
	d.finds("", "")
}

// finds waits until the doctor finds this and nothing else; "" means nothing.
func (d *desk) finds(what, fix string) {
	d.t.Helper()
	eventually(d.t, 2*time.Minute, "the doctor finds "+strconv.Quote(what), func() error {
		got, _ := d.doctor()
		if what == "" && len(got.Findings) == 0 || len(got.Findings) == 1 && what != "" && strings.Contains(got.Findings[0].What, what) && strings.Contains(got.Findings[0].Fix, fix) {
			return nil
		}
		return fmt.Errorf("%+v", got.Findings)
	})
}

// serveNames answers the hosts' questions for names: there are none.
func serveNames(t *testing.T, address string) {
	t.Helper()
	conn, err := net.ListenPacket("udp", net.JoinHostPort(address, "53"))
	if err != nil {
		t.Fatal(err)
	}
	s := &dns.Server{PacketConn: conn, Handler: dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		_ = w.WriteMsg(new(dns.Msg).SetRcode(q, dns.RcodeNameError)) // a client that has gone asks again
	})}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = s.ActivateAndServe() // ends when the socket is closed
	}()
	t.Cleanup(func() {
		conn.Close()
		<-done
	})
}

func TestMachineDoctorFindsTenFaults(t *testing.T) {
	network := hosts.NewNet(t)
	serveNames(t, network.OutsideIP())
	all := make([]*hosts.Host, 3)
	for i, name := range []string{"h1", "h2", "h3"} {
		var err error
		if all[i], err = network.NewHost(t.Context(), hosts.Options{Name: name}); err != nil {
			t.Fatal(err)
		}
		if _, _, err := all[i].Run(t.Context(), "sh", "-ec", "echo '"+all[i].IP()+" "+name+"' >>/etc/hosts; echo 'nameserver "+network.OutsideIP()+"' >/etc/resolv.conf"); err != nil {
			t.Fatal(err)
		}
	}
	d := newDesk(t, all[0])
	d.must(append([]string{"install", "init", "--user", "root"}, addresses(all)...)...)

	unit := func(name, program string) string {
		return "printf '[Service]\\nExecStart=" + program + "\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/" + name + "; systemctl enable --now " + name
	}
	nobody := strings.TrimSuffix(network.OutsideIP(), "254") + "253"
	d.mended(all,
		ailment{all[0], "sed -i /h1/d /etc/hosts", "own name"},
		ailment{all[0], unit("dcos-mesos-slave.service", "/bin/sleep 1000"), "another cluster manager"},
		ailment{all[0], "mkdir -p /var/lib/dcos; mount --bind /var/lib/dcos /var/lib/dcos; mount -o remount,bind,ro /var/lib/dcos", "read-only"},
		ailment{all[1], "echo 'nameserver " + nobody + "' >/etc/resolv.conf", "no name server answers"},
		ailment{all[1], unit("web.service", "/usr/sbin/sshd -D -p 8443"), "in use: port 8443 (api_port)"},
		ailment{all[2], "mkdir -p /var/lib/dcos; mount -t tmpfs -o size=4g tmpfs /var/lib/dcos", "in memory"},
		ailment{all[2], "nft 'table inet filter { chain input { type filter hook input priority 0; tcp dport { 7444, 7946 } drop; udp dport 7946 drop; }; }'", "do not reach its TCP ports 7444, 7946 and UDP port 7946"},
	)

	text, _, _ := d.run("doctor", "--hosts", "cluster.yaml")
	if !strings.Contains(text, "3 machines checked, nothing is wrong\n") && !strings.Contains(text, "a sync takes") {
		t.Errorf("healthy machines:\n%s", text)
	}
	d.must("install", "--hosts", "cluster.yaml")
	second := "/usr/local/bin/dcos agent --data-dir /var/tmp/second --agent-port 0 --gossip-port 0 --join " + all[0].IP() + " --token-file /var/tmp/token"
	token := strings.Fields(d.must("token", "create", "agent"))[1] // echo TOKEN | ...
	d.mended(all,
		ailment{all[0], "systemctl stop dcos", "dcos does not run"},
		ailment{all[1], "mkdir -p /etc/systemd/system/dcos.service.d; printf '[Service]\\nLimitNOFILE=4096\\n' >/etc/systemd/system/dcos.service.d/files.conf; systemctl daemon-reload; systemctl restart dcos", "4096 open files"},
		ailment{all[2], "echo '" + token + "' >/var/tmp/token; setsid " + second + " </dev/null >/var/tmp/second.log 2>&1 &", "a second dcos"},
	)

	var built struct{ Commit string }
	if err := json.Unmarshal([]byte(d.must("version", "--json")), &built); err != nil {
		t.Fatal(err)
	}
	other := strings.Repeat("0", len(built.Commit))
	if _, _, err := all[2].Run(t.Context(), "sh", "-ec", "cd /usr/local/bin; LC_ALL=C sed s/"+built.Commit+"/"+other+"/g dcos >new; chmod 755 new; mv new dcos; systemctl restart dcos"); err != nil {
		t.Fatal(err)
	}
	d.finds("another version", "`dcos upgrade --to FILE`")
	binary, err := builtBinary()
	if err != nil {
		t.Fatal(err)
	}
	d.must("upgrade", "--to", binary, "--hosts", "cluster.yaml")
	d.finds("", "")
	text = d.follow(readRunbook(t, "ops/README.md#check-the-machines"), "", " # ", " || [ $? = 5 ] # ") // a busy disk can be a serious problem
	if strings.Count(text, "nothing is wrong") != 2 && !strings.Contains(text, "a sync takes") && strings.Count(text, "the system allows no more") != 2 {
		t.Errorf("the examples print:\n%s", text)
	}
}
