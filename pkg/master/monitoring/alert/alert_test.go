package alert

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/mail"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/sim/seedtest"
	"github.com/dcos-go/dcos/pkg/state"
)

// night plays a follower on a clock of its own.
type night struct {
	*follower
	now    dcos.Time
	down   bool
	stored dcos.AlertBook
	got    []message
}

func newNight(kind string) *night {
	return &night{follower: follow(&dcos.Receiver{Kind: kind}, &dcos.AlertBook{}), now: 1_800_000_000_000}
}

func (n *night) pass(d time.Duration, problems ...Problem) {
	for end := n.now.Add(d); n.now < end; n.now = n.now.Add(lookEvery) {
		switch n.look(problems, n.now); {
		case !n.due(n.now):
		case n.down:
			n.failed("down", n.now)
		default:
			n.got = append(n.got, message{to: n.to, alerts: cloneBook(&n.book).Alerts, now: n.now})
			n.sent(n.now)
		}
		if n.changed {
			n.stored, n.changed = cloneBook(&n.book), false
		}
	}
}

func (n *night) newLeader() { n.follower = follow(n.to, &n.stored) }

// headings returns what was told since the last call.
func (n *night) headings() (out []string) {
	for _, m := range n.got {
		for _, a := range m.news() {
			out = append(out, heading(&a))
		}
	}
	n.got = nil
	return out
}

func (n *night) expect(t *testing.T, want ...string) {
	t.Helper()
	if got := n.headings(); !slices.Equal(got, want) {
		t.Errorf("told %q, want %q", got, want)
	}
}

func problem(severity, kind string, ids ...string) Problem {
	return Problem{Topic: kind, Attention: client.Attention{Severity: severity, Kind: kind, IDs: ids, Title: fmt.Sprint(len(ids), " ", kind)}}
}

func TestNodesThatFailOneAfterAnotherAreOneAlert(t *testing.T) {
	t.Parallel()
	n := newNight(dcos.ReceiverSlack)
	var ids []string
	for i := range 300 {
		if ids = append(ids, fmt.Sprint("n", i)); i%10 == 9 {
			n.pass(time.Second, problem("warn", "lost", ids...))
		}
	}
	n.pass(time.Minute, problem("bad", "lost", ids...))
	n.newLeader()
	n.now = n.now.Add(365 * 24 * time.Hour)
	n.pass(time.Minute, problem("bad", "lost", ids[100:200]...), problem("bad", "lost", ids[200:]...))
	n.expect(t, "Warning: 30 lost", "Worse: 300 lost")
	n.pass(time.Minute)
	n.expect(t, "Over: 300 lost")
	if n.pass(2 * maxCalm); len(n.ends)+len(n.gone)+len(n.since)+len(n.stored.Alerts) > 0 {
		t.Errorf("something is left: %+v", n.follower)
	}
}

func TestAThousandFailuresAreFewShortMessagesAndHideNoOtherKind(t *testing.T) {
	t.Parallel()
	n := newNight(dcos.ReceiverSlack)
	var all []Problem
	for i := range 1000 {
		p := problem("bad", "crashing", fmt.Sprint("/app", i))
		p.LastError = strings.Repeat("<", 400)
		if all = append(all, p); i%20 == 19 {
			n.pass(time.Second, all...)
		}
	}
	n.pass(2*time.Minute, append(all, problem("bad", "master", "m1"))...)
	n.pass(time.Minute)
	text := ""
	for _, m := range n.got {
		_, body := m.text()
		if text += body; len(forSlack.Replace(body)) > 4000 {
			t.Errorf("a message of %d bytes", len(body))
		}
	}
	if len(n.got) > 4 || !strings.Contains(text, "and 969 more of its kind") || !strings.Contains(text, "Problem: 1 master") {
		t.Errorf("%d messages: %s", len(n.got), text)
	}
}

func TestTheFullestBookFitsAnEntry(t *testing.T) {
	t.Parallel()
	n, long := newNight(dcos.ReceiverSlack), strings.Repeat("x", 400)
	var all []Problem
	for i := range 2 * maxCases {
		p := problem("bad", fmt.Sprint("kind", i%30), fmt.Sprint(i, long))
		if i < 500 {
			p.Title, p.Cause, p.LastError, p.Act, p.Names, p.Command = long, long, long, long, long, long
		}
		all = append(all, p)
	}
	n.pass(3*time.Second, all...)
	if b, err := cbor.Marshal(n.stored); err != nil || len(b) > state.MaxEntry || len(n.stored.Alerts) < maxAlerts {
		t.Errorf("%d bytes, %d alerts, %v", len(b), len(n.stored.Alerts), err)
	}
}

func TestAFlappingProblemSoonStaysOpen(t *testing.T) {
	t.Parallel()
	n := newNight(dcos.ReceiverSlack)
	n.pass(time.Second, problem("bad", "blip"))
	for range 300 {
		n.pass(10*time.Second, problem("bad", "flap", "/a"))
		n.pass(40 * time.Second)
	}
	n.expect(t, "Problem: 1 flap", "Over: 1 flap", "Problem: 1 flap")
	n.now = n.now.Add(-24 * time.Hour)
	n.pass(2 * time.Minute)
	n.expect(t, "Over: 1 flap")
}

func TestASilenceDelaysAnAlertButNeverEndsOne(t *testing.T) {
	t.Parallel()
	n, loud := newNight(dcos.ReceiverSlack), problem("bad", "crashing", "/a")
	quiet := loud
	quiet.Silenced, n.to.BadOnly = map[string]bool{"/a": true}, true
	n.pass(time.Minute, quiet, problem("warn", "backup"))
	n.expect(t)
	n.pass(time.Second, loud)
	n.pass(time.Minute, quiet)
	n.expect(t, "Problem: 1 crashing")
}

func TestAReceiverThatWasDownLearnsWhatItMissed(t *testing.T) {
	t.Parallel()
	n := newNight(dcos.ReceiverSlack)
	n.down = true
	n.pass(time.Minute, problem("bad", "brief"))
	n.pass(time.Hour, problem("bad", "lasting"))
	failure := n.stored.Failure
	n.newLeader()
	n.down = false
	n.pass(time.Minute, problem("bad", "lasting"))
	if n.expect(t, "Problem: 0 lasting", "Over: 0 brief"); failure == "" || n.stored.Failure != "" {
		t.Errorf("failure %q, then %q", failure, n.stored.Failure)
	}
}

func TestAlertmanagerNeverSeesAnOpenAlertExpire(t *testing.T) {
	t.Parallel()
	n, ends := newNight(dcos.ReceiverAlertmanager), map[string]string{}
	n.pass(2*expireAfter, problem("warn", "lost", "n1"))
	n.newLeader()
	n.pass(2*expireAfter, problem("bad", "lost", "n1", "n2"))
	over := n.now.String()
	n.pass(time.Hour)
	for _, m := range n.got {
		for labels, end := range ends {
			if end < m.now.String() {
				t.Fatalf("%s has expired at %s", labels, end)
			}
		}
		for _, a := range m.alertmanager() {
			ends[fmt.Sprint(a.Labels)] = a.EndsAt
		}
	}
	if len(ends) != 2 || strings.Count(fmt.Sprint(ends), over) != 2 {
		t.Errorf("want a warning and a critical alert that end at %s: %v", over, ends)
	}
}

func TestAlertsAndEndsAlternateWhateverLeadersAndReceiversDo(t *testing.T) {
	t.Parallel()
	for seed := range seedtest.Seeds(t, 50) {
		r, n := rand.New(rand.NewPCG(seed, 0)), newNight(dcos.ReceiverSlack)
		var present []Problem
		for range 100 {
			present, n.down = nil, r.IntN(4) == 0
			for _, kind := range r.Perm(5)[:r.IntN(4)] {
				present = append(present, problem("bad", fmt.Sprint(kind)))
			}
			if n.pass(time.Duration(1+r.IntN(40))*time.Second, present...); r.IntN(5) == 0 {
				n.newLeader()
			}
		}
		n.down = false
		n.pass(maxCalm+time.Minute, present...)
		open := map[string]bool{}
		for _, h := range n.headings() {
			switch word, title, _ := strings.Cut(h, ": "); {
			case word == "Over":
				delete(open, title)
			case open[title]:
				t.Fatalf("seed %d: %q again", seed, h)
			default:
				open[title] = true
			}
		}
		if len(open) != len(present) || slices.ContainsFunc(present, func(p Problem) bool { return !open[p.Title] }) {
			t.Fatalf("seed %d: the receiver believes %v, but there are %v", seed, open, present)
		}
	}
}

func FuzzTextStaysText(f *testing.F) {
	for _, text := range []string{"<!channel> <http://a.test|b> ``` @all", "a\r\nBcc: x@a.test\r\n.\r\nTry: rm", "=?utf-8?q?x?=\u202e\xff\x1b[1m", strings.Repeat("é", 2000)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		a := dcos.Alert{Untold: dcos.AlertNew}
		describe(&a, &Problem{Attention: client.Attention{Title: text, LastError: text}})
		m := message{cluster: dcos.ClusterInfo{Name: text}, to: &dcos.Receiver{}, alerts: []dcos.Alert{a}}
		if chat := fmt.Sprint(m.slack()); strings.ContainsAny(chat, "<>\r\x1b\u202e") || strings.Count(chat, "`") != 6 || strings.Contains(chat, "\nTry") {
			t.Errorf("%q", chat)
		}
		raw := m.mail(&client.Mail{From: "a@a.test", To: []string{"b@a.test"}})
		got, err := mail.ReadMessage(strings.NewReader(raw))
		if err != nil || len(got.Header) != 9 || slices.ContainsFunc(strings.Split(raw, "\r\n"), func(l string) bool { return len(l) > 998 }) {
			t.Errorf("%q, %v", raw, err)
		}
	})
}

func unsealed(b []byte) ([]byte, error) { return b, nil }

const someMail = `"kind":"mail","mail":{"server":"a.test:25","from":"a@a.test","to":["b@a.test"],`

var badReceivers = map[string]string{
	`"name":"http://a.test/hush"`: "name:", `"kind":"http://a.test/hush"`: "kind:", `"kind":"slack","url":"ftp://a.test/hush"`: "url",
	`"kind":"slack","url":"http://a.test/hush\n"`: "url", `"kind":"slack","url":"http://a.test","everySeconds":9`: "only for a heartbeat",
	`"kind":"slack","url":"http://a.test","team":"/"`: "team", `"kind":"heartbeat","url":"http://a.test","everySeconds":1e300`: "everySeconds",
	`"kind":"slack","mail":{}`: "no effect", `"kind":"mail"`: "takes a server", someMail + `"server":"u:hush@a.test:25"}`: "server:",
	someMail + `"to":["b@a.test\r\nBcc: c@a.test"]}`: "plain address", someMail + `"user":"u","password":"hush","tls":"none"}`: "never sent",
}

func TestBadReceiversAreRefusedWithoutTheirSecrets(t *testing.T) {
	t.Parallel()
	for fields, want := range badReceivers {
		in := client.NewReceiver{Name: "ops"}
		if err := json.Unmarshal([]byte("{"+fields+"}"), &in); err != nil {
			t.Fatal(err)
		}
		if _, err := Define(in, unsealed); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v, want %q", fields, err, want)
		}
	}
}

func FuzzDefine(f *testing.F) {
	for fields := range badReceivers {
		f.Add([]byte("{" + fields + "}"))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		in := client.NewReceiver{Name: "ops"}
		_ = json.Unmarshal(doc, &in) // whatever it has read
		row, err := Define(in, unsealed)
		if err == nil && (len(row.Sealed) > maxAddress || in.Mail != nil && strings.ContainsAny(fmt.Sprint(in.Mail.From, in.Mail.To), "\r\n")) {
			t.Errorf("accepted %s", doc)
		}
	})
}
