package traffic

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/api/apitest"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/api/v1/v1test"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

func TestAFailingCertificateIsSeenByThoseWhoMayReadIt(t *testing.T) {
	t.Parallel()
	w := v1test.NewWorld(t)
	w.App(t, `{"id":"/shop","cmd":"serve","instances":0,"portDefinitions":[{}],"routes":[{"host":"shop.example.com"}]}`)
	if err := w.Admin.SetACME(t.Context(), client.ACMESettings{Directory: "https://ca.test"}); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("without an agreement: %v", err)
	}
	if err := w.Admin.SetACME(t.Context(), client.ACMESettings{Agree: true, Directory: "https://ca.test"}); err != nil {
		t.Fatal(err)
	}
	watcher, _ := w.View().User("reader")
	w.Do(state.PutUser{User: dcos.User{ID: "watcher", PasswordHash: watcher.PasswordHash, Grants: []dcos.Grant{{Path: "/cluster", Actions: []string{"read"}}}}})
	now := dcos.TimeOf(w.Now())
	w.Do(state.KeepCertificates{Put: []dcos.Certificate{{
		Name: "acme:shop.example.com", Source: dcos.CertificateACME, Hosts: []string{"shop.example.com"}, Chain: []byte("c"), SealedKey: []byte("k"),
		Directory: "https://ca.test", NotBefore: 1, NotAfter: now + 3600_000, RenewAt: now, Setback: dcos.Setback{Kind: dcos.SetbackDown, Why: "the CA cannot be reached", Since: now},
	}}})
	for user, want := range map[string]int{"admin": 1, "watcher": 0} {
		status, err := w.As(t, user).Cluster(t.Context())
		rows := slices.DeleteFunc(status.Attention, func(a client.Attention) bool { return a.Kind != problem.Certificate })
		if err != nil || len(rows) != want || want == 1 && (rows[0].Severity != "bad" || !strings.Contains(rows[0].Cause, "because the CA cannot be reached")) {
			t.Errorf("%s sees %+v, %v", user, rows, err)
		}
	}
	if _, err := w.As(t, "watcher").Certificates(t.Context(), client.Query{}); !errors.Is(err, dcos.ErrDenied) {
		t.Errorf("without the grant: %v", err)
	}
	h := apitest.Handler(apitest.Admin(), v1test.Routes(endpoint.Config{
		State: w.State(), Leader: func() dcos.MasterID { return 1 }, Term: func() dcos.Term { return 1 }, Log: apitest.Quiet(),
	}))
	got := apitest.Do(h, "GET", "/metrics", "").Body.String()
	const who = `{certificate="acme:shop.example.com",source="acme"} `
	for _, want := range []string{"dcos_certificate_trouble" + who + "1\n", "dcos_certificate_expiry_timestamp_seconds" + who + "1.7698644"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is not in:\n%s", want, got)
		}
	}
}
