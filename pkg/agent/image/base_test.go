package image

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/blob"
	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestShipBaseImagesComeWithTheLoginOfTheBuildOrOfTheNode(t *testing.T) {
	reg := newServer(t)
	digest := reg.push("p/base:1", simple(t, "private"))
	reg.before = func(w http.ResponseWriter, r *http.Request) bool {
		if _, password, _ := r.BasicAuth(); password == "s3cret" {
			return false
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="private"`)
		w.WriteHeader(http.StatusUnauthorized)
		return true
	}
	s := newStore(t, Config{
		Leader:      remoteOf(t, http.NotFound),
		Credentials: func(string) (Login, error) { return Login{User: "node", password: "s3cret"}, nil },
	})
	agent, base := remoteOf(t, blob.AnswerPart((&Isolated{Store: s}).Part)), reg.host()+"/p/base:1"
	wrong := fmt.Sprintf(`{"auths":{%q:{"username":"a","password":"b"}}}`, reg.host())
	for q, want := range map[dcos.TagLookup]string{
		{Image: base}:                 digest,
		{Image: base, Logins: wrong}:  "denies access",
		{Image: base, Isolated: true}: "closed to this build",
		{Image: "images.dcos/a/b"}:    "closed to this build",
	} {
		p, err := agent.Part(t.Context(), blob.Want{TagLookup: q})
		got := fmt.Sprint(err)
		if err == nil {
			doc, _ := io.ReadAll(p.Body)
			got = blob.Digest(doc)
			p.Body.Close()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, expected %s", q, got, want)
		}
	}
}
