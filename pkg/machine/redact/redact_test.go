package redact

import (
	"strings"
	"testing"
)

func TestTextLosesSecretsAndKeepsTheRest(t *testing.T) {
	for _, secret := range []string{
		"https://ann:sesame@proxy:3128", "https://ann:a/sesame@proxy", "https://hooks.test/services/sesame", "http://host?sig=sesame", "DB_PASSWORD=sesame",
		`"token": "open sesame"`, `password="open sesame"`, "Bearer sesame", "-----BEGIN PRIVATE KEY-----\nsesame\n-----END PRIVATE KEY-----",
		"agent-abcdef.sesameabcdefghijkmnpqrstuvwxyz", "eyJhbGciOi-JFZERTQSJ9_sesame",
	} {
		if got := Text("before " + secret + " after"); strings.Contains(got, "sesame") || !strings.HasPrefix(got, "before ") || !strings.HasSuffix(got, " after") {
			t.Errorf("%q becomes %q", secret, got)
		}
	}
	const plain = `msg="task ended" task=shop_web.instance-4a1f0c62-6a4e-8c55-9f0e-2f6a1c9b7d10._app.1 node=n-5013d9a506d1ee3a transferLeadershipToAnother https://10.0.0.1:8443`
	if got := Text(plain); got != plain {
		t.Errorf("got %q", got)
	}
}

func FuzzOnlyKnownFieldsKeepTheirText(f *testing.F) {
	f.Add("sesame")
	f.Fuzz(func(t *testing.T, text string) {
		of := func(text string) string {
			out, err := Document([]any{map[string]any{"id": "/web", "index": uint64(1<<63 + 1), "new": []string{text}, "env": map[string]string{"name": text}}})
			if err != nil {
				t.Fatal(err)
			}
			return string(out)
		}
		if got := of("x" + Text(text)); got != of("other") || !strings.Contains(got, "/web") || !strings.Contains(got, "9223372036854775809") {
			t.Errorf("got %s", got)
		}
	})
}
