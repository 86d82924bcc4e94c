package traffic

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/mail"
	"net/url"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/master/traffic/issuer"
	"github.com/dcos-go/dcos/pkg/state"
)

// maxSetting bounds each text in the settings of ACME, except the roots.
const maxSetting = 1000

func (s *server) acme(w http.ResponseWriter, r *http.Request) error {
	v, err := s.State.View(w, r)
	if err != nil {
		return err
	}
	var out client.ACME
	if ca, ok := v.Issuer(dcos.CertificateACME); ok {
		out = client.ACME{
			On: !ca.Off, Directory: ca.Directory, Email: ca.Email, PrivateRoot: len(ca.Root) > 0, PrivateNames: ca.PrivateNames, BindingID: ca.BindingID,
			AgreedBy: ca.AgreedBy, AgreedAt: ca.AgreedAt.String(), Account: ca.Account, Terms: ca.Terms, Trouble: issuer.AccountTrouble(ca),
		}
	}
	api.WriteJSON(w, http.StatusOK, out)
	return nil
}

func (s *server) setACME(w http.ResponseWriter, r *http.Request) error {
	var in client.ACMESettings
	if err := api.ReadJSON(r, &in); err != nil {
		return err
	}
	if err := checkACME(in); err != nil {
		return err
	}
	var row dcos.Issuer
	c, err := s.tryChange(r, func(v state.View) (_ state.Command, err error) {
		row, err = s.issuerAfter(v, in)
		return state.AgreeToACME{Issuer: row}, err
	})
	if err != nil {
		return err
	}
	would := []string{"agree to the terms of the CA at " + row.Directory}
	if old, ok := c.before.Issuer(dcos.CertificateACME); ok {
		for _, had := range accountsOf(old) {
			if !slices.ContainsFunc(accountsOf(&row), func(a *dcos.FormerAccount) bool { return slices.Equal(a.SealedKey, had.SealedKey) }) {
				would = append(would, "delete the key of the account with "+had.Directory)
			}
		}
	}
	if hosts := issuer.ToOrder(c.after, s.State.Time()); len(hosts) > 0 {
		would = append(would, "order certificates for "+someHosts(hosts)+"; a public CA publishes these names")
	}
	return s.Change(w, r, c.cmd, would...)
}

func checkACME(in client.ACMESettings) error {
	bad := func(words string) error { return fmt.Errorf("%w: %s", dcos.ErrInvalid, words) }
	u, err := url.Parse(cmp.Or(in.Directory, issuer.LetsEncrypt))
	switch {
	case !in.Agree:
		return bad("agree: certificates are ordered only if you agree to the terms of the CA: read them, then set it to true")
	case err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || len(in.Directory) > maxSetting:
		return bad("directory: expected an address without a password, like " + issuer.LetsEncrypt)
	case (in.BindingID == "") != (in.BindingKey == ""):
		return bad("an external account needs both its id and its key")
	case len(in.BindingID) > maxSetting || len(in.BindingKey) > maxSetting:
		return bad(fmt.Sprintf("the id or the key of the external account has more than %d characters", maxSetting))
	}
	if in.Email != nil && *in.Email != "" {
		if a, err := mail.ParseAddress(*in.Email); err != nil || a.Address != *in.Email || len(a.Address) > maxSetting {
			return bad(fmt.Sprintf("email %.80q: expected one address, like ops@example.com", *in.Email))
		}
	}
	return nil
}

// accountsOf returns the account in use, and the former one if there is one.
func accountsOf(i *dcos.Issuer) []*dcos.FormerAccount {
	all := []*dcos.FormerAccount{{Directory: i.Directory, SealedKey: i.SealedKey, BindingID: i.BindingID, SealedBinding: i.SealedBinding}}
	if i.Former != nil {
		all = append(all, i.Former)
	}
	return all
}

// leaveCA returns what remains of a row when another directory is chosen: one account, as the way back.
func leaveCA(v state.View, old *dcos.Issuer, directory string) dcos.Issuer {
	row := dcos.Issuer{Revision: old.Revision, Former: accountsOf(old)[0]}
	info, _ := v.Cluster()
	switch f := old.Former; {
	case info.Level < 5:
		row.Former = nil
	case f != nil && f.Directory == directory:
		row.SealedKey, row.BindingID, row.SealedBinding = f.SealedKey, f.BindingID, f.SealedBinding
	case f != nil && old.Account == "": // never registered, as with a mistyped directory
		row.Former = f
	}
	return row
}

// issuerAfter returns the row of the CA with new settings.
func (s *server) issuerAfter(v state.View, in client.ACMESettings) (row dcos.Issuer, err error) {
	if old, ok := v.Issuer(dcos.CertificateACME); ok {
		if row = *old; in.Directory != "" && in.Directory != old.Directory {
			row = leaveCA(v, old, in.Directory)
		}
	}
	row.Source, row.Directory = dcos.CertificateACME, cmp.Or(in.Directory, row.Directory, issuer.LetsEncrypt)
	if in.Email != nil {
		row.Email = *in.Email
	}
	if in.PrivateNames != nil {
		row.PrivateNames = *in.PrivateNames
	}
	if in.Root != nil && *in.Root == "" {
		row.Root = nil
	} else if in.Root != nil {
		if row.Root, err = issuer.Roots([]byte(*in.Root)); err != nil {
			return row, err
		}
	}
	if in.BindingID != "" {
		row.BindingID = in.BindingID
		if row.SealedBinding, err = s.sealBinding(in.BindingKey); err != nil {
			return row, err
		}
	}
	if len(row.SealedKey) > 0 && !in.NewAccount {
		return row, nil
	}
	key, err := issuer.NewAccountKey()
	if err != nil {
		return row, err
	}
	row.SealedKey, err = s.sealKey(key)
	return row, err
}

// sealBinding seals the key of an external account, which CAs hand out in either alphabet of base64.
func (s *server) sealBinding(key string) ([]byte, error) {
	key = strings.NewReplacer("+", "-", "/", "_").Replace(strings.TrimRight(strings.TrimSpace(key), "="))
	if b, err := base64.RawURLEncoding.DecodeString(key); err != nil || len(b) == 0 {
		return nil, fmt.Errorf("%w: the key of the external account is not in base64: copy it from the CA again", dcos.ErrInvalid)
	}
	return s.sealKey([]byte(key))
}

func (s *server) stopACME(w http.ResponseWriter, r *http.Request) error {
	c, err := s.tryChange(r, func(state.View) (state.Command, error) { return state.StopACME{}, nil })
	if err != nil {
		return err
	}
	would := []string{"stop calling the CA, and keep the account"}
	var hosts []string
	for cert := range c.before.CertificatesFrom(dcos.CertificateACME) {
		if cert.Unused == 0 && cert.ValidAt(s.State.Time()) {
			hosts = append(hosts, cert.Hosts[0])
		}
	}
	if len(hosts) > 0 {
		would = append(would, "let the certificates of "+someHosts(hosts)+" expire")
	}
	return s.Change(w, r, c.cmd, would...)
}
