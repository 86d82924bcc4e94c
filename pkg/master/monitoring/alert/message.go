package alert

import (
	"cmp"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
)

// Limits of texts, in bytes.
const (
	maxLine     = 300
	maxEvidence = 1000
	maxText     = 3500 // Slack splits longer messages
	maxSubject  = 150
)

// line returns text as one line of limited length, without invisible characters.
func line(text string, most int) string { return english.Shorten(english.OneLine(text), most) }

// describe gives an alert the words of a problem.
func describe(a *dcos.Alert, p *Problem) {
	var lines []string
	add := func(before, text string) {
		if text != "" {
			lines = append(lines, before+line(text, maxLine))
		}
	}
	add("", p.Cause)
	add("Last error: ", p.LastError)
	add("Affected: ", p.Names)
	add("Since ", p.Since)
	add("", p.Act)
	if p.Task != "" && len(p.IDs) > 0 { // the task's own log may be gone by the morning
		add("More: dcos timeline ", p.IDs[0])
	}
	a.Title, a.Evidence, a.Command = line(p.Title, maxLine), english.Shorten(strings.Join(lines, "\n"), maxEvidence), line(p.Command, maxLine)
	if a.Rest && len(a.Cases) > len(p.IDs) {
		a.Title += fmt.Sprintf(", and %d more of its kind", len(a.Cases)-len(p.IDs))
	}
}

// A message is what one call tells a receiver.
type message struct {
	cluster dcos.ClusterInfo
	to      *dcos.Receiver
	alerts  []dcos.Alert // all of the book
	now     dcos.Time
	// mailed has the id of the last mail that each recipient has got, while others must be tried again.
	mailed map[string]uint64
}

// kindTest is the kind of the alert in a test message.
const kindTest = "test"

func testAlert(by string, now dcos.Time) dcos.Alert {
	return dcos.Alert{
		ID: uint64(now), Kind: kindTest, Began: now, Untold: dcos.AlertNew,
		Title: "Alerts arrive here", Evidence: "This message was asked for by " + line(by, maxLine) + ".",
	}
}

func heading(a *dcos.Alert) string {
	switch {
	case a.Kind == kindTest:
		return "Test: " + a.Title
	case a.Ended != 0:
		return "Over: " + a.Title
	case a.Untold != dcos.AlertNew:
		return "Worse: " + a.Title
	case a.Bad:
		return "Problem: " + a.Title
	}
	return "Warning: " + a.Title
}

func paragraph(a *dcos.Alert) string {
	out := heading(a)
	if a.Ended != 0 {
		out += fmt.Sprintf("\nIt ended at %s, after %s.", a.Ended, a.Ended.Sub(a.Began).Round(time.Second))
	}
	if a.Evidence != "" && (a.Ended == 0 || a.Untold == dcos.AlertNew) {
		out += "\n" + a.Evidence
	}
	if a.Command != "" && a.Ended == 0 {
		out += "\nTry: " + a.Command
	}
	return out
}

// news returns the alerts with news. The first of each kind come first, so that a flood of one
// kind hides no other, and ends come last.
func (m *message) news() []dcos.Alert {
	news := slices.DeleteFunc(slices.Clone(m.alerts), func(a dcos.Alert) bool { return !hasNews(a) })
	rank, alike := map[uint64]int{}, map[string]int{}
	for _, a := range news {
		switch {
		case a.Ended != 0:
			rank[a.ID] = len(news)
		case !a.Rest:
			rank[a.ID] = alike[a.Kind]
			alike[a.Kind]++
		}
	}
	slices.SortStableFunc(news, func(a, b dcos.Alert) int { return cmp.Compare(rank[a.ID], rank[b.ID]) })
	return news
}

// text returns the news for people. There must be some.
func (m *message) text() (subject, body string) {
	news, from := m.news(), "["+line(m.cluster.Name, 63)+"] "
	if subject = english.Shorten(from+heading(&news[0]), maxSubject); len(news) > 1 {
		subject += fmt.Sprintf(" (+%d)", len(news)-1)
	}
	body = from + paragraph(&news[0])
	for news = news[1:]; len(news) > 0; news = news[1:] {
		next := body + "\n\n" + paragraph(&news[0])
		if len(forSlack.Replace(next)) > maxText {
			left := len(news)
			open := len(slices.DeleteFunc(news, func(a dcos.Alert) bool { return a.Ended != 0 }))
			return subject, fmt.Sprintf("%s\n\nNot shown: %d new or worse, %d over. See: dcos status", body, open, left-open)
		}
		body = next
	}
	return subject, body
}

var forSlack = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "`", "'")

// slack returns the document for a webhook. The text is a block of code that nothing in it can
// end, since chats that take this form differ in their markup.
func (m *message) slack() any {
	_, body := m.text()
	return map[string]any{"text": "```\n" + forSlack.Replace(body) + "\n```", "unfurl_links": false, "unfurl_media": false}
}

// posted is an alert in Alertmanager's API. Its labels are its identity, and must not change.
type posted struct {
	Labels      map[string]string `json:"labels"`
	Annotations map[string]string `json:"annotations"`
	StartsAt    string            `json:"startsAt"`
	EndsAt      string            `json:"endsAt"`
}

// testLasts is longer than Alertmanager usually waits for the other alerts of a group.
const testLasts = 5 * time.Minute

// alertmanager returns all alerts. A warning that has turned bad goes on beside the critical
// alert: its end would be announced as a recovery.
func (m *message) alertmanager() (out []posted) {
	for _, a := range m.alerts {
		ends := cmp.Or(a.Ended, m.now.Add(expireAfter))
		if a.Kind == kindTest {
			ends = m.now.Add(testLasts)
		}
		add := func(severity string) {
			labels := map[string]string{"alertname": a.Kind, "severity": severity, "cluster": m.cluster.Name, "id": fmt.Sprintf("%016x", a.ID^xxhash.Sum64String(m.cluster.ID))}
			if a.Object != "" {
				labels["object"] = a.Object
			}
			if m.to.Group != "" {
				labels["team"] = string(m.to.Group[1:])
			}
			out = append(out, posted{
				Labels: labels, StartsAt: min(a.Began, ends).String(), EndsAt: ends.String(),
				Annotations: map[string]string{"summary": a.Title, "description": a.Evidence, "command": a.Command},
			})
		}
		if a.Bad {
			add("critical")
		}
		if a.Warned || !a.Bad {
			add("warning")
		}
	}
	return out
}

// id is the same for each attempt with the same news.
func (m *message) id() uint64 {
	return xxhash.Sum64String(fmt.Sprint(m.cluster.ID, m.to.Added, m.news()))
}

// mail returns a mail in plain text.
func (m *message) mail(way *client.Mail) string {
	subject, body := m.text()
	subject = strings.ReplaceAll(subject, "=?", "= ?") // readers would decode what follows
	var out strings.Builder
	for _, header := range []string{
		"From: " + way.From,
		"To: " + strings.Join(way.To, ",\r\n "),
		"Subject: " + mime.QEncoding.Encode("utf-8", subject),
		"Date: " + m.now.Std().Format(time.RFC1123Z),
		fmt.Sprintf("Message-ID: <dcos.%016x@%s>", m.id(), domainOf(way.From)),
		"Auto-Submitted: auto-generated",
		"MIME-Version: 1.0",
		"Content-Type: text/plain; charset=utf-8",
		"Content-Transfer-Encoding: quoted-printable",
		"",
	} {
		out.WriteString(header + "\r\n")
	}
	w := quotedprintable.NewWriter(&out)
	_, _ = w.Write([]byte(body + "\n")) // to memory
	_ = w.Close()
	return out.String()
}

func domainOf(address string) string { return address[strings.LastIndexByte(address, '@')+1:] }
