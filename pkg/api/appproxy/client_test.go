package appproxy

import (
	"strings"
	"testing"
)

func TestAClientCannotChooseTheAddressThatAnAppSees(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.serve("a", echo)
	res := w.want(200, "X-Real-Ip: ", "GET /service/a/", w.as("reader"), "X-Real-Ip: 10.9.9.9", "X-Forwarded-For: 10.9.9.9")
	if strings.Contains(res.Body.String(), "10.9.9.9") {
		t.Errorf("the app has got %s", res.Body)
	}
}
