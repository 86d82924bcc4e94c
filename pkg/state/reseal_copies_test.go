package state

import (
	"bytes"
	"encoding/base64"
	"testing"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func TestWhatAFrameworkHasSentIsResealed(t *testing.T) {
	t.Parallel()
	c, op := frameworkCluster(t, 0), inExecutor("e", "a", milliCPUs(100))
	text := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	op.Launch.App.Secrets, op.Launch.Tasks[0].Sealed = map[string]dcos.SecretRef{"k": {Sealed: text("variable")}}, []byte("task")
	c.must(c.accept(op))
	var all ResealWithCopies
	for _, old := range c.s.View().Resealable() {
		all.Values = append(all.Values, Reseal{old, bytes.ToUpper(old.Bytes)})
	}
	c.must(all)
	c.checkSnapshot()
	if row, _ := c.s.View().App(c.task("a").App); row.App.Secrets["k"].Sealed != text("VARIABLE") || string(c.task("a").Sealed) != "TASK" {
		t.Errorf("%v, %q", row.App.Secrets, c.task("a").Sealed)
	}
}
