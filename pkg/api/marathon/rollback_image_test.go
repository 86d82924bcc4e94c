package marathon

import (
	"net/http"
	"strings"
	"testing"
)

func TestARollbackWarnsOfATagThatIsAlwaysPulled(t *testing.T) {
	t.Parallel()
	c, h := setup(t)
	must(t, h, http.StatusCreated, "POST", "/v2/apps", `{"id":"/a","container":{"docker":{"image":"web","forcePullImage":true}}}`)
	first, _ := c.View().App("/a")
	for i, doc := range []string{`{"mem":64}`, `{"version":"` + first.App.Version.String() + `"}`} {
		got := must(t, h, http.StatusOK, "PUT", "/v2/apps/a?force=true", doc).header.Values("Warning")
		if strings.Contains(strings.Join(got, ""), "the earlier digest") != (i == 1) {
			t.Errorf("%s: %q", doc, got)
		}
	}
}
