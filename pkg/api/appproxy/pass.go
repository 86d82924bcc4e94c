package appproxy

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/dcos-go/dcos/pkg/auth"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/peer/link"
)

// A browser sends no cookie with the requests of sandboxed content. They carry a pass in
// their path instead: /visit/PASS/service/NAME/... The app's scripts can read it, so it
// opens nothing but that app. It is sealed, and holds its end, its guest and the user's id.
const (
	passRoot    = "/visit/"
	passLife    = 4 * time.Hour
	passPurpose = "pass to an app" //nolint:gosec // it is no secret
	maxPass     = 512
)

// guest stands for one user at one address, who visits one app. It changes when the user's
// logins are revoked, and when another app takes the name.
type guest [16]byte

func guestOf(r *http.Request, v *visit, u *dcos.User) guest {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	app := v.apps[0]
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %d %s %q %d", u.ID, u.Generation, link.HostOf(net.TCPAddrFromAddrPort(from)), app.App.ID, app.Incarnation))
	return guest(sum[:len(guest{})])
}

// through returns a path as the visit's client must ask for it.
func (v *visit) through(path string) string {
	if v.pass == "" {
		return path
	}
	return passRoot + v.pass + path
}

// issuePass returns a pass for the app of a visit.
func (p *Proxy) issuePass(r *http.Request, v *visit, u *dcos.User, now time.Time) (string, error) {
	g := guestOf(r, v, u)
	plain := binary.BigEndian.AppendUint64(nil, uint64(now.Add(passLife).Unix()))
	sealed, err := p.c.ClusterKeys().Seal(passPurpose, append(append(plain, g[:]...), u.ID...), rand.Reader)
	return base64.RawURLEncoding.EncodeToString(sealed), err
}

var errPass = fmt.Errorf("%w: this link was made for another visit, or is too old: reload the page", dcos.ErrUnauthenticated)

// checkPass returns the user of a visit's pass, with the grants that the user has now.
func (p *Proxy) checkPass(r *http.Request, v *visit, now time.Time) (auth.Principal, error) {
	const head = 8 + len(guest{})
	if len(v.pass) > maxPass || len(v.apps) == 0 {
		return auth.Principal{}, errPass
	}
	plain, err := base64.RawURLEncoding.DecodeString(v.pass)
	if err == nil {
		plain, err = p.c.ClusterKeys().OpenPresented(passPurpose, plain)
	}
	if err != nil || len(plain) < head {
		return auth.Principal{}, errPass
	}
	users := p.c.Feed.View()
	u, ok := users.User(string(plain[head:]))
	switch {
	case !ok || guestOf(r, v, u) != guest(plain[8:head]) || auth.CheckSession(users, u, now) != nil:
		return auth.Principal{}, errPass
	case now.Unix() >= int64(binary.BigEndian.Uint64(plain)):
		return auth.Principal{}, &auth.ExpiredError{Text: errPass.Error(), Now: auth.UserPrincipal(users, u)}
	}
	return auth.UserPrincipal(users, u), nil
}
