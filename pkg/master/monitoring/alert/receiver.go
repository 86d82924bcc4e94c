package alert

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/mail"
	"net/url"
	"strings"
	"time"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/lazy"
)

const (
	maxAddress    = 8 << 10
	maxRecipients = 20
	defaultBeat   = time.Minute
	minBeat       = 5 * time.Second
	maxBeat       = 24 * time.Hour
)

// How a connection for mail is encrypted.
const (
	tlsStart    = "starttls"
	tlsImplicit = "implicit"
	tlsNone     = "none"
)

// address is the sealed part of a receiver.
type address struct {
	URL  string       `json:"url,omitempty"`
	Mail *client.Mail `json:"mail,omitempty"`
}

var receiverName = lazy.Regexp(`^[a-z0-9][a-z0-9.-]{0,62}$`)

// Define checks a receiver and returns its row, with the address encrypted by seal.
func Define(in client.NewReceiver, seal func([]byte) ([]byte, error)) (dcos.Receiver, error) {
	row := dcos.Receiver{Name: in.Name, Kind: in.Kind, BadOnly: in.BadOnly}
	if !receiverName().MatchString(in.Name) {
		return row, fmt.Errorf("%w: name: expected up to 63 lower-case letters, digits, dots and dashes", dcos.ErrInvalid)
	}
	var to address
	if err := cmp.Or(to.read(&in, &row), readChoices(&in, &row)); err != nil {
		return row, fmt.Errorf("%w: receiver %s: %w", dcos.ErrInvalid, in.Name, err)
	}
	plain, err := json.Marshal(to)
	if err != nil || len(plain) > maxAddress {
		return row, fmt.Errorf("%w: receiver %s: its address and login have more than %d bytes", dcos.ErrInvalid, in.Name, maxAddress)
	}
	row.Where = line(row.Where, maxLine)
	row.Sealed, err = seal(plain)
	return row, err
}

// readChoices sets what a receiver gets.
func readChoices(in *client.NewReceiver, row *dcos.Receiver) (err error) {
	beats, every := in.Kind == dcos.ReceiverHeartbeat, cmp.Or(in.EverySeconds, defaultBeat.Seconds())
	switch {
	case !beats && in.EverySeconds != 0:
		return errors.New("everySeconds (--every) is only for a heartbeat")
	case beats && (in.Team != "" || in.BadOnly):
		return errors.New("a heartbeat gets no alerts, so it takes neither team nor badOnly")
	case every < minBeat.Seconds() || every > maxBeat.Seconds():
		return fmt.Errorf("everySeconds (--every): expected %.0f seconds to %.0f hours", minBeat.Seconds(), maxBeat.Hours())
	case beats:
		row.EveryMillis = int64(every * 1000)
	case in.Team != "":
		if row.Group, err = dcos.ParseAppID(in.Team); err != nil {
			return fmt.Errorf("team %.80q: expected the name of a team or group, such as shop", in.Team)
		}
	}
	return nil
}

func (to *address) read(in *client.NewReceiver, row *dcos.Receiver) error {
	switch in.Kind {
	case dcos.ReceiverSlack, dcos.ReceiverAlertmanager, dcos.ReceiverHeartbeat:
	case dcos.ReceiverMail:
		if in.Mail == nil || in.URL != "" {
			return errors.New("mail takes a server, a sender and recipients (--server, --from, --to), and no url")
		}
		way := *in.Mail
		to.Mail, row.Where = &way, strings.Join(way.To, ", ")
		return completeMail(&way)
	default:
		return errors.New("kind: expected slack, alertmanager, mail or heartbeat")
	}
	if in.Mail != nil {
		return fmt.Errorf("the settings of mail have no effect on the kind %s", in.Kind)
	}
	u, err := url.Parse(in.URL)
	if err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "" || strings.Contains(in.URL, " ") {
		return errors.New("url (--url-file): expected one address that begins with https:// or http://")
	}
	const alertsPath = "/api/v2/alerts"
	if in.Kind == dcos.ReceiverAlertmanager && !strings.HasSuffix(u.Path, alertsPath) {
		u = u.JoinPath(alertsPath)
	}
	to.URL, row.Where = u.String(), u.Host
	return nil
}

func completeMail(m *client.Mail) error {
	u, err := url.Parse("//" + m.Server)
	if err != nil || u.Host != m.Server || u.Hostname() == "" || u.Port() == "" {
		return errors.New("server: expected a host and a port, such as mail.example.com:587")
	}
	if u.Port() == "465" {
		m.TLS = cmp.Or(m.TLS, tlsImplicit)
	}
	switch m.TLS = cmp.Or(m.TLS, tlsStart); {
	case m.TLS != tlsStart && m.TLS != tlsImplicit && m.TLS != tlsNone:
		return fmt.Errorf("tls %.20q: expected starttls, implicit or none", m.TLS)
	case (m.User == "") != (m.Password == ""):
		return errors.New("user and password: expected both or neither")
	case m.Password != "" && m.TLS == tlsNone:
		return errors.New("tls: a password is never sent without it")
	case len(m.To) == 0 || len(m.To) > maxRecipients:
		return fmt.Errorf("to: expected 1 to %d recipients", maxRecipients)
	}
	err = checkMailbox("from", m.From)
	for _, to := range m.To {
		err = cmp.Or(err, checkMailbox("to", to))
	}
	return err
}

func checkMailbox(field, text string) error {
	if a, err := mail.ParseAddress(text); err != nil || a.Address != text || len(text) > 254 {
		return fmt.Errorf("%s %.80q: expected a plain address such as ops@example.com", field, text)
	}
	return nil
}
