//go:build proof

package integration

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

const (
	guardedHost = "shop.pr.example.com"
	shopWelcome = "welcome to /shop/web"
)

// atEdge asks the edge at an address for a path of guardedHost as a browser does. It returns the answer with its
// status and body in Status.
func atEdge(ctx context.Context, edge, uri, cookie string) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, patient(5*time.Second))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+edge+uri, nil)
	if err != nil {
		return nil, err
	}
	req.Host, req.Header = guardedHost, http.Header{"Accept": {"text/html"}, "Cookie": {cookie}}
	via := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true, ServerName: guardedHost}}
	res, err := via.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	res.Status += " " + string(body)
	return res, err
}

// edgesSay waits until a browser with a cookie gets some words from each of some addresses.
func edgesSay(t *testing.T, when, cookie, words string, edges ...string) (res *http.Response) {
	t.Helper()
	for _, edge := range edges {
		eventually(t, time.Minute, when+", "+edge+" says "+words, func() (err error) {
			if res, err = atEdge(t.Context(), edge, "/", cookie); err == nil && !strings.Contains(res.Status, words) {
				err = fmt.Errorf("it says %s", res.Status)
			}
			return err
		})
	}
	return res
}

// enterAt logs the cluster's user in at an edge, and returns the cookie. The last answer must have a status.
func (c *cluster) enterAt(t *testing.T, edge string, status int) (cookie string) {
	t.Helper()
	first := edgesSay(t, "without a session", "", "302 ", edge)
	_, query, _ := strings.Cut(first.Header.Get("Location"), "?")
	q, err := url.ParseQuery(query)
	must(t, err)
	eventually(t, time.Minute, "the edge takes a pass", func() error {
		pass, err := answer(t.Context(), c, func(ctx context.Context, api *client.Client) (client.Pass, error) {
			return api.RoutePass(ctx, client.PassRequest{URL: q.Get("url"), Challenge: q.Get("challenge")})
		})
		if err != nil {
			return err
		}
		nonce, _, _ := strings.Cut(first.Header.Get("Set-Cookie"), ";")
		res, err := atEdge(t.Context(), edge, strings.TrimPrefix(pass.URL, "https://"+guardedHost), nonce)
		if err != nil || res.StatusCode != status {
			return fmt.Errorf("%+v, %v", res, err) //nolint:errorlint // it may be nil
		}
		cookie, _, _ = strings.Cut(res.Header.Get("Set-Cookie"), ";")
		return nil
	})
	return cookie
}

// guardedShop is a cluster whose app at guardedHost has a login and a wildcard. Each step finds it as the one
// before has left it.
type guardedShop struct {
	*wildcardSite
	master, worker *hosts.Host
	small          *hosts.Host // an edge with a small disk
	named          *hosts.Host // an edge with name servers of its own, and the first holder of the floating addresses

	floating4, floating6 string
	prefix6              string // of the hosts' network
	session              string // the cookie of a member of the team shop
	backups, recoveryKey string // a directory that the masters share, and a file
}

func TestEdgeLoginsAndWildcardsOutlastWhatElseHappensToACluster(t *testing.T) {
	parallel(t)
	s := newGuardedShop(t)
	for _, step := range []struct {
		name string
		take func(*testing.T)
	}{
		{"a wildcard is delegated to a floating address, beside other name servers", s.delegateWildcard},
		{"a rollback keeps the login", s.rollBack},
		{"a second team gets neither in nor around it", s.addSecondTeam},
		{"sessions last for the grace of a rotation", s.rotateKeys},
		{"the holder of the addresses is drained and rebooted", s.drainAndReboot},
		{"its successor revokes and renews with a full disk", s.fillDisk},
		{"refusals are counted", s.countRefusals},
		{"the master is lost and a snapshot restored", s.restoreSnapshot},
		{"all is backed up while a record waits for DNS", s.backUp},
		{"a rehearsal shares neither sessions nor records", s.rehearse},
		{"a new machine takes over both", s.replaceAllMachines},
	} {
		t.Log(step.name) // a subtest would take its hosts and files with it
		step.take(t)
	}
}

func newGuardedShop(t *testing.T) *guardedShop {
	t.Helper()
	s := &guardedShop{wildcardSite: newWildcardSite(t, 2), backups: t.TempDir(), recoveryKey: filepath.Join(t.TempDir(), "key")}
	s.master, s.small, s.worker = s.masters[0], s.agents[0], s.agents[1]
	mustRun(t, s.small, "sh", "-ec", `systemctl stop dcos; cd /var/lib; cp -a dcos was
		mount -t tmpfs -o size=300m,mode=755 small dcos; cp -a was/. dcos; systemctl start dcos`)

	s.named = hostWith(t, s.net, "named", "systemd-resolved", "dnsmasq")
	binary, err := builtBinary()
	must(t, err)
	must(t, s.named.Copy(binary, installer))
	must(t, s.cluster.add(t.Context(), s.named, false))
	s.agents = append(s.agents, s.named)
	s.mustBeHealthy(t)
	s.named.FollowReboots(t)

	free := netip.MustParseAddr(s.net.OutsideIP()).As4()
	free[3] = 240
	s.prefix6 = prefix6(free)
	s.floating4, s.floating6 = netip.AddrFrom4(free).String(), s.prefix6+"240"
	for i, h := range []*hosts.Host{s.ns, s.master, s.small, s.named} {
		mustRun(t, h, "sh", "-ec", `printf '[Service]\nExecStart=ip address add %s/64 dev eth0 nodad\n[Install]\nWantedBy=multi-user.target\n' $0 >/etc/systemd/system/six.service
			systemctl enable --now six`, fmt.Sprint(s.prefix6, i+1))
	}
	return s
}

// allEdgesSay is edgesSay for the floating address and both edges.
func (s *guardedShop) allEdgesSay(t *testing.T, when, cookie, words string) {
	t.Helper()
	edgesSay(t, when, cookie, words, s.floating4, s.small.IP(), s.named.IP())
}

// renewsAt waits until an edge shows another valid certificate than now.
func (s *guardedShop) renewsAt(t *testing.T, edge *hosts.Host) {
	t.Helper()
	first := certVerified(t, s.ns, edge, guardedHost, "/root/pebble.pem", "")
	certVerified(t, s.ns, edge, guardedHost, "/root/pebble.pem", first)
}

func (s *guardedShop) ownNameServersWork(t *testing.T) {
	t.Helper()
	out := mustRun(t, s.named, "sh", "-ec", "grep ^nameserver /etc/resolv.conf; getent ahostsv4 own.test; resolvectl query -4 own.test")
	mustContain(t, "the machine's own names", out, "127.0.0.53", "192.0.2.1")
}

// delegateWildcard begins with a group that has no routes. The CA can reach it only by IPv6.
func (s *guardedShop) delegateWildcard(t *testing.T) {
	s.mustDcos(t, "edge", "set", "external", "--nodes", s.named.Name(), "--floating", s.floating4+","+s.floating6)
	s.add(t, "_acme-challenge.pr.example.com. NS dcos-edge.pr.example.com.", "dcos-edge.pr.example.com. AAAA "+s.floating6)
	mustContain(t, "the records", s.mustDcos(t, "certificate", "wildcard", "set", "pr.example.com"), "A "+s.floating4, "AAAA "+s.floating6)
	s.says(t, "edge list --json", "port 53 of .*another program has it") // dnsmasq takes all addresses

	mustRun(t, s.named, "sh", "-ec", `printf 'bind-interfaces\nlisten-address=127.0.0.1\naddress=/own.test/192.0.2.1\n' >/etc/dnsmasq.d/own.conf; systemctl restart dnsmasq
		printf '[Resolve]\nDNS=127.0.0.1\n' >/etc/systemd/resolved.conf; systemctl unmask systemd-resolved; systemctl enable --now systemd-resolved
		ln -sf /run/systemd/resolve/stub-resolv.conf /etc/resolv.conf`)
	s.says(t, "certificate wildcard set pr.example.com", "NS") // ends the wait after the failure
	s.says(t, "certificate wildcard list", " valid ")
	s.ownNameServersWork(t)
	if log := mustRun(t, s.named, "journalctl", "-u", "dcos"); strings.Contains(log, "slow to find") {
		t.Errorf("the addresses are not announced:\n%s", log)
	}
	s.mustDcos(t, "edge", "set", "external", "--nodes", s.named.Name()+","+s.small.Name())
}

// rollBack returns the shop to a revision that had no login.
func (s *guardedShop) rollBack(t *testing.T) {
	shop := s.teamMember(t, "shop")
	shop.mustDcos(t, "secret", "set", "/shop/passwords", "--file", s.file(t, "ann:secret"))
	for i, login := range []string{"", `, "login": {"teams": ["shop"]}`} {
		app := wallApp(t, "/shop/web", fmt.Sprintf(`"env": {"REVISION": "%d"}, "routes": [{"host": %q%s}]`, i, guardedHost, login), s.worker)
		app["upgradeStrategy"] = map[string]any{"minimumHealthCapacity": 0} // its host takes only one instance
		shop.create(t, app)
		s.deployed(t, "/shop/web")
	}
	shop.mustDcos(t, "rollback", "/shop/web")
	s.deployed(t, "/shop/web")
	s.session = shop.enterAt(t, s.floating4, http.StatusSeeOther)
	s.allEdgesSay(t, "after a rollback", s.session, shopWelcome)
}

func (s *guardedShop) addSecondTeam(t *testing.T) {
	blog := s.teamMember(t, "blog")
	blog.enterAt(t, s.floating4, http.StatusForbidden)
	s.create(t, map[string]any{"id": "/books", "cmd": "serve", "instances": 0, "routes": []any{
		map[string]any{"host": "books.example.com", "login": map[string]any{"service": "https://id.example.com/check"}},
	}})
	for route, refusal := range map[string]string{
		`"host": "blog.example.com", "login": {"basic": "/shop/passwords"}`: "/shop/passwords",
		`"host": "` + guardedHost + `", "path": "/open"`:                    "belongs to others",
		`"host": "id.example.com"`:                                          "belongs to others",
		`"host": "*.pr.example.com"`:                                        "/walls/hosts/*.pr.example.com",
	} {
		blog.refuses(t, "marathon app add "+s.file(t, `{"id": "/blog/web", "cmd": "serve", "mem": 32, "routes": [{`+route+`}]}`), refusal)
	}
	blog.refuses(t, "certificate wildcard set blog.example.com", "/certificates")
	blog.refuses(t, "certificate wildcard remove pr.example.com", "/certificates")

	// A free name below the wildcard is everybody's, with its certificate.
	blog.mustDcos(t, "marathon", "app", "add", s.file(t, `{"id": "/blog/moved", "routes": [{"host": "blog.pr.example.com", "redirectTo": "https://example.org"}]}`))
	certVerified(t, s.ns, s.named, "blog.pr.example.com", "/root/pebble.pem", "")
}

func (s *guardedShop) rotateKeys(t *testing.T) {
	old := s.session
	s.mustDcos(t, "key", "rotate")
	must(t, s.login(t.Context()))
	s.session = s.asMemberOf(t, "shop").enterAt(t, s.floating4, http.StatusSeeOther)
	s.allEdgesSay(t, "during the grace", old, shopWelcome)
	s.mustDcos(t, "key", "finish")
	s.allEdgesSay(t, "after the grace", old, "302 ")
	s.allEdgesSay(t, "with the new key", s.session, shopWelcome)
}

func (s *guardedShop) drainAndReboot(t *testing.T) {
	s.says(t, "edge list", `named .*\(here\)`)
	s.mustDcos(t, "node", "drain", s.named.Name())
	s.allEdgesSay(t, "on a drained node", s.session, shopWelcome)
	s.mustDcos(t, "node", "reactivate", s.named.Name())
	if out, err := s.dcosWithin(t, patient(setupLimit), "node", "reboot", s.named.Name(), "--yes"); err != nil {
		t.Fatal(out, err)
	}
	s.allEdgesSay(t, "after a reboot", s.session, shopWelcome)
	s.ownNameServersWork(t)
	s.says(t, "edge list", `a1 .*\(here\)`)
}

func (s *guardedShop) fillDisk(t *testing.T) {
	mustRun(t, s.small, "sh", "-c", `cat /dev/zero >/var/lib/dcos/filler; systemctl restart dcos`)
	s.mustDcos(t, "team", "update", "shop", "--remove-member", "shop-dev")
	s.allEdgesSay(t, "with a full disk", s.session, "403 ")
	s.mustDcos(t, "team", "update", "shop", "--member", "shop-dev")
	s.renewsAt(t, s.small)
	mustRun(t, s.small, "rm", "/var/lib/dcos/filler")
}

func (s *guardedShop) countRefusals(t *testing.T) {
	eventually(t, time.Minute, "the metrics have them", func() error {
		out, _, _ := s.ns.Run(t.Context(), "curl", "-sk", "-H", "Authorization: token="+s.token, apiURL(s.master)+"/metrics") // the match tells
		return matchesAll(out, `^dcos_app_requests_refused_total\{app="/shop/web",reason="not-admitted"\} [1-9]`)
	})
}

// backupFlags let a new master use the directory for backups.
func (s *guardedShop) backupFlags() []string {
	return []string{"--set", "host_paths=" + s.backups, "--set", "snapshot_paths=" + s.backups}
}

func (s *guardedShop) restoreSnapshot(t *testing.T) {
	snapshot := filepath.Join(t.TempDir(), "snap")
	s.mustDcos(t, "master", "snapshot", "save", snapshot)
	must(t, s.master.Copy(snapshot, "/root/snap"))
	mustRun(t, s.master, "sh", "-ec", `cp -r /var/lib/dcos/master/secrets.pem /etc/systemd/system/dcos.service.d /root; $0 uninstall --yes --force`, installer)
	mustRun(t, s.named, "systemctl", "restart", "dcos")
	s.allEdgesSay(t, "without masters", s.session, shopWelcome)

	must(t, s.master.Share(s.backups))
	mustRun(t, s.master, "sh", "-ec", `cp -r /root/dcos.service.d /etc/systemd/system; $0 master snapshot restore /root/snap --secrets /root/secrets.pem`, installer)
	mustRun(t, s.master, append([]string{installer, "install", "--role", "master"}, s.backupFlags()...)...)
	s.mustBeHealthy(t)
	s.renewsAt(t, s.named)
	s.allEdgesSay(t, "after a restore", s.session, shopWelcome)
}

// dnsProgramGot returns a check that the program of withDNSProgram has been called with a word on a host.
func dnsProgramGot(t *testing.T, h *hosts.Host, word string) func() error {
	return func() error {
		_, _, err := h.Run(t.Context(), "grep", word, "/var/lib/dcos/calls")
		return err
	}
}

func (s *guardedShop) backUp(t *testing.T) {
	s.mustDcos(t, "certificate", "wildcard", "set", "p.example.com", "--by", "program")
	eventually(t, time.Minute, "the program gets the record", dnsProgramGot(t, s.master, "present"))
	s.mustDcos(t, "backup", "cluster", "set", "--to", s.backups, "--save-key", s.recoveryKey)
}

// restoreOn makes a cluster of one new host from the backup.
func (s *guardedShop) restoreOn(t *testing.T, name string, flags ...string) (*premises, *hosts.Host) {
	t.Helper()
	p := newPremises(t, s.cluster, s.backups, s.more(t, name))
	h := p.agents[0]
	must(t, h.Copy(s.recoveryKey, "/root/key"))
	must(t, withDNSProgram(t.Context(), h))
	mustRun(t, h, "sh", "-c", `echo nameserver $0 > /etc/resolv.conf`, s.ns.IP())
	restore := []string{"--role", "both", "--restore", s.backups, "--recovery-key", "/root/key"}
	_, err := install(t.Context(), h, slices.Concat(s.mirror(), restore, s.backupFlags(), flags)...)
	must(t, err)
	p.enter(t)
	return p, h
}

func (s *guardedShop) rehearse(t *testing.T) {
	trial, h := s.restoreOn(t, "trial", "--rehearsal")
	edgesSay(t, "in a rehearsal", s.session, "302 ", h.IP())
	trialSession := trial.asMemberOf(t, "shop").enterAt(t, h.IP(), http.StatusSeeOther)
	edgesSay(t, "with a session of the rehearsal", trialSession, "302 ", s.floating4)
	if dnsProgramGot(t, h, "cleanup")() == nil {
		t.Error("the rehearsal has removed a record of the real cluster")
	}
	must(t, h.Crash())
}

func (s *guardedShop) replaceAllMachines(t *testing.T) {
	for _, old := range s.all() {
		must(t, old.Crash())
	}
	_, h := s.restoreOn(t, "next")
	mustRun(t, h, "ip", "address", "add", s.prefix6+"9/64", "dev", "eth0", "nodad")
	edgesSay(t, "on a new machine", s.session, "503 ", s.floating4) // past the login; the app is pinned to an old machine
	eventually(t, time.Minute, "the record is removed", dnsProgramGot(t, h, "cleanup"))
	s.renewsAt(t, h)
}
