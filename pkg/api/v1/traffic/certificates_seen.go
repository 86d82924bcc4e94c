package traffic

import (
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/master/traffic/issuer"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

// CertificateAttention returns a row for each certificate that fails or is near its end.
func CertificateAttention(v state.View, now dcos.Time) []client.Attention {
	var rows []client.Attention
	for _, t := range issuer.Troubles(v, now) {
		c := t.About
		row := client.Attention{
			Severity: "warn", Kind: problem.Certificate, Of: problem.Certificate, Count: 1, IDs: []string{c.Name}, Since: c.Setback.Since.String(),
			Title: "Certificate " + c.Name + " expires soon", Cause: english.Sentence(t.Cause), Act: english.Sentence(t.Next), Command: "dcos certificate list",
		}
		switch {
		case len(c.Chain) == 0:
			row.Title = "Certificate " + c.Name + " cannot be obtained"
		case !c.ValidAt(now):
			row.Title = "Certificate " + c.Name + " has expired"
		case c.Source == dcos.CertificateACME:
			row.Title = "Certificate " + c.Name + " is not being renewed"
		}
		if t.Severity == issuer.Bad {
			row.Severity = "bad"
		}
		rows = append(rows, row)
	}
	if ca, ok := v.Issuer(dcos.CertificateACME); ok && len(rows) == 0 && ca.Account == "" && issuer.AccountTrouble(ca) != "" {
		rows = append(rows, client.Attention{
			Severity: "warn", Kind: problem.Certificate, Of: problem.Certificate, IDs: []string{}, Since: ca.Setback.Since.String(),
			Title: "The cluster has no account with its CA", Cause: english.Sentence(issuer.AccountTrouble(ca)), Command: "dcos certificate acme",
		})
	}
	return rows
}

// CertificateMetrics adds the certificates that routes need.
func CertificateMetrics(x *endpoint.Exposition, v state.View, now dcos.Time) {
	survey := issuer.Survey(v, now)
	for c := range v.Certificates() {
		st := survey[c.Name]
		if len(st.Serves) == 0 && st.Next == 0 && st.Verdict.Severity == issuer.Fine {
			continue
		}
		who := endpoint.Labels("certificate", c.Name, "source", c.Source.String())
		if len(c.Chain) > 0 {
			x.Add("dcos_certificate_expiry_timestamp_seconds", "When the certificate expires.", float64(c.NotAfter.Std().Unix()), who)
		}
		x.Flag("dcos_certificate_trouble", "Whether the certificate cannot be obtained, or is near its end without a successor.", st.Verdict.Severity >= issuer.Warn, who)
	}
}
