package cluster

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/machine/doctor"
)

func TestADiagnosisNamesMachineCauseAndCure(t *testing.T) {
	t.Parallel()
	diagnosis := func(rows []doctor.Row, healthy ...string) string {
		var out strings.Builder
		if err := printDiagnosis(&cmdline.Env{Out: &out}, rows, healthy); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	if got := diagnosis(nil, "a", "b"); got != "2 machines checked, nothing is wrong\n" {
		t.Errorf("healthy machines: %q", got)
	}
	got := diagnosis([]doctor.Row{
		{Machines: []string{"a"}, Finding: doctor.Finding{Level: doctor.Bad, What: "it is in memory", Cause: "a tmpfs\x1b[2J", Command: "umount /x", Fix: "umount /x, and edit /etc/fstab"}},
		{Machines: strings.Split("abcdefg", ""), Finding: doctor.Finding{Level: doctor.Warn, What: "old", Cause: "age", Fix: "buy another"}},
	}, "h")
	want := "a: it is in memory\n  Why: a tmpfs\ufffd[2J\n  Run there as root: umount /x\n  And edit /etc/fstab\n\n" +
		"a, b, c, d and 3 more: warning: old\n  Why: age\n  Try: buy another\n\nnothing is wrong with 1 other machine\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestDoctorNamesOnlyControllersThatKeepFailing(t *testing.T) {
	t.Parallel()
	rows := failingControllers(client.Controllers{Leader: "m1", Items: []client.Controller{
		{Name: "once", Failures: 1, Failure: "not the leader"}, {Name: "long ago", Failures: 9}, {Name: "pools", Failures: 2, Failure: "the disk is full"},
	}})
	if len(rows) != 1 || rows[0].Machines[0] != "m1" || !strings.Contains(rows[0].What, `"pools"`) || rows[0].Cause != "the disk is full" {
		t.Errorf("%+v", rows)
	}
}

func TestDoctorSaysWhyItCannotReadTheControllers(t *testing.T) {
	t.Parallel()
	for status, findings := range map[int]int{http.StatusNotFound: 0, http.StatusForbidden: 0, http.StatusUnauthorized: 1, http.StatusServiceUnavailable: 1} {
		master := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "the reason", status) }))
		_, rows := checkControllers(t.Context(), &cmdline.Env{Environ: []string{"DCOS_URL=" + master.URL}})
		master.Close()
		if len(rows) != findings || findings > 0 && rows[0].Cause != "the reason" {
			t.Errorf("status %d: %+v", status, rows)
		}
	}
}
