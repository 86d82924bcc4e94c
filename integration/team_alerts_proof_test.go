//go:build proof

package integration

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dcos-go/dcos/integration/hosts"
	"github.com/dcos-go/dcos/pkg/client"
)

func TestTeamAlertsTellALostQuorumAndTheHeartbeatStops(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 0)
	url, chat := startWebhook(t)
	url = "http://" + shownTo(t, c, url)
	c.addReceivers(t, client.NewReceiver{Name: "ops", Kind: "slack", URL: url}, client.NewReceiver{Name: "beat", Kind: "heartbeat", URL: url + "/ping", EverySeconds: 5})
	toldOnce(t, chat, "No node is connected")
	leader, err := c.leader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	others := slices.DeleteFunc(slices.Clone(c.masters), func(h *hosts.Host) bool { return h == leader })
	for _, h := range others {
		if err := h.Crash(); err != nil {
			t.Fatal(err)
		}
	}
	toldOnce(t, chat, "Problem: The cluster has no leader, as master "+leader.Name())
	beats := strings.Count(chat.String(), "/ping")
	more := func(want bool) func() error {
		return func() error {
			if n := strings.Count(chat.String(), "/ping"); n > beats != want {
				return fmt.Errorf("%d beats after %d", n, beats)
			}
			return nil
		}
	}
	if out, err := c.dcos(t, "status", "--check"); err == nil || !strings.Contains(out, "no leader") {
		t.Errorf("%v: %s", err, out)
	}
	throughout(t, 7*time.Second, "there is no heartbeat", more(false))
	if err := others[0].Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	eventually(t, time.Minute, "the heartbeat is back", more(true))
	toldOnce(t, chat, "Over: The cluster has no leader", "Problem: The cluster has no leader", "Problem: Master "+others[1].Name())
	t.Log(chat)
}

func TestTeamAlertsByMailNeedTrustAndTheRightLogin(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 0)
	mail, cert, servers := startMailServer(t, c.net.OutsideIP())
	try := func(server int, tls, password, to, want string) {
		t.Helper()
		c.addReceivers(t, client.NewReceiver{Name: "ops", Kind: "mail", Team: "shop", Mail: &client.Mail{
			Server: shownTo(t, c, servers[server]), TLS: tls, User: "dcos", Password: password, From: "dcos@a.test", To: strings.Fields(to),
		}})
		if out := fmt.Sprint(c.dcos(t, "alert", "test", "ops")); !strings.Contains(out, want) || strings.Contains(out, "hush") {
			t.Errorf("got %q, want %q", out, want)
		}
	}
	try(0, "", "hush hush", "no@a.test", "offers no STARTTLS")
	try(1, "", "hush hush", "no@a.test", "does not trust its certificate")
	if _, err := c.masters[0].Enter("mkdir", "-p", "/etc/ssl/certs"); err != nil {
		t.Fatal(err)
	}
	if err := c.masters[0].Copy(cert, "/etc/ssl/certs/mail.pem"); err != nil {
		t.Fatal(err)
	}
	try(1, "", "hush wrong", "no@a.test", "refuses the login with code 535")
	try(1, "implicit", "hush hush", "no@a.test", "another protocol")
	try(1, "", "hush hush", "one@a.test", "accepted the test")
	try(2, "implicit", "hush hush", "two@a.test", "accepted the test")
	try(1, "", "hush hush", "gone@a.test three@a.test", "gone@a.test with code 550, and has accepted others")
	toldOnce(t, mail.out, "To one@a.test", "To two@a.test", "To three@a.test")

	c.addReceivers(t, client.NewReceiver{Name: "ops", Kind: "mail", Mail: &client.Mail{
		Server: shownTo(t, c, servers[0]), TLS: "none", From: "dcos@a.test", To: []string{"grey@a.test", "four@a.test"},
	}})
	toldOnce(t, mail.out, "grey@a.test", "four@a.test") // that there is no node
}

func TestTeamAlertsOnThePage(t *testing.T) {
	url, chat := startWebhook(t)
	d := startDev(t, "--data-dir", t.TempDir())
	for _, team := range []string{"shop", "bank"} {
		if _, err := d.api.CreateApp(t.Context(), lacksSecret(team)); err != nil {
			t.Fatal(err)
		}
	}
	d.env = append(d.env, "WEBHOOK="+url)
	d.browse(t, "alerts")
	toldOnce(t, chat, "Problem: The secret /shop/key is missing")
	if err := d.stop(syscall.SIGTERM); err != nil {
		t.Error(err)
	}
}
