package manifest

import (
	"fmt"
	"strings"
	"testing"
)

func TestABuildBecomesTheNameOfItsImage(t *testing.T) {
	t.Parallel()
	r := Reader{Builder: func(b Build) (string, error) {
		return fmt.Sprint(b.Repository, " ", b.Context, b.Dockerfile, b.Target, b.Args["V"], b.Secrets["s"].Env), nil
	}}
	for text, want := range map[string]string{
		"{id: /shop/web, env: {build: x}, container: {docker: {build: .}}}":                                                       `"env":{"build":"x"},"container":{"docker":{"image":"shop/build ."}}`,
		"{id: /a, groups: [{id: b, apps: [{id: c, container: {docker: {build: .}}}]}]}":                                           `"a/b/build ."`,
		"{id: /p, containers: [{image: {build: ., id: images.dcos/p/x}}]}":                                                        `{"id":"p/x ."}`,
		"{id: shop.job, run: {docker: {build: {context: c, dockerfile: d, target: t, args: {V: 1.10}, secrets: {s: {env: E}}}}}}": `"shop/build cdt1.10E"`,
		"{id: /a, container: {docker: {build: {contxt: .}}}}":                                                                     "contxt",
		"{id: /a, container: {docker: {build: ., image: nginx}}}":                                                                 "beside build",
	} {
		docs, problems := r.Read("a.yaml", []byte(text))
		got := problems.Error()
		if len(docs) == 1 {
			got = string(docs[0].JSON)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
