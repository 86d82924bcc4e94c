package health

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dcos-go/dcos/pkg/dcos"
)

const samples = `# HELP jobs Jobs that wait.
# TYPE jobs gauge
jobs{queue="mail",kind="a \"b\" }"} 3 1700000000000
jobs{queue="mail",kind="c",} 4.5e0
jobs { queue = "video" } 100
jobs_total 9000
lag NaN
broken
`

func TestANumberIsPlainOrTheSumOfSamples(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, sample, want string }{
		{"42", "", "42000"},
		{"\uFEFF 0.25\r\n", "", "250"},
		{"-3", "", "-3000"},
		{"", "", "not a plain number"},
		{"password=secret", "", "not a plain number"},
		{"1e300", "", "out of range"},
		{"+Inf", "", "out of range"},
		{samples, "jobs", "107500"},
		{strings.ReplaceAll(samples, "\n", "\r\n"), `jobs{queue="mail"}`, "7500"},
		{samples, `jobs{kind="a \"b\" }"}`, "3000"},
		{samples, `jobs{kind=""}`, "100000"},
		{samples, `jobs{queue="none"}`, "has no sample"},
		{samples, "job", "has no sample"},
		{samples, "lag", "out of range"},
		{samples, "broken", "has no number"},
		{samples, "jobs{queue=mail}", "expected a name like"},
		{samples, "sum(jobs)", "expected a name like"},
	} {
		n, err := numberIn(c.text, c.sample)
		if err == nil && fmt.Sprint(n) != c.want || err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "secret")) {
			t.Errorf("%q in %.20q: got %d, %v, want %s", c.sample, c.text, n, err, c.want)
		}
	}
}

func FuzzNumber(f *testing.F) {
	f.Add(samples, `jobs{queue="mail"}`)
	f.Add("1", "")
	f.Fuzz(func(t *testing.T, text, sample string) {
		if n, err := numberIn(text, sample); n > 1000*maxNumber || n < -1000*maxNumber || err != nil && n != 0 {
			t.Errorf("got %d, %v", n, err)
		}
	})
}

func TestANumberIsReadFromTheTaskWithinLimits(t *testing.T) {
	t.Parallel()
	port := serve(t, false, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/long":
			fmt.Fprint(w, strings.Repeat("other 1\n", maxHeaders), "jobs 7\n")
		case "/endless":
			fmt.Fprint(w, strings.Repeat("jobs 1\n", maxPage/4))
		case "/cut":
			w.Header().Set("Content-Length", "100")
			fmt.Fprint(w, "jobs 1")
		default:
			http.Redirect(w, r, "/long", http.StatusFound)
		}
	})
	for path, want := range map[string]string{"/long": "7000 <nil>", "/endless": "more than 4 MiB", "/cut": "unexpected EOF", "/moved": "status 302"} {
		n, err := (&Prober{Address: "127.0.0.1"}).Number(t.Context(), "a", dcos.Check{Probe: dcos.ProbeHTTP, Port: port, Path: path}, "jobs")
		if got := fmt.Sprintf("%d %v", n, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

func TestAnEagerCheckFindsATaskReadySoonAndKillsNoSooner(t *testing.T) {
	t.Parallel()
	usual := dcos.Check{
		Purpose: dcos.ForHealth, Probe: dcos.ProbeHTTP, Port: 1, IntervalMillis: 60_000, DelayMillis: 5000, GraceMillis: 300_000, MaxFailures: 1, Eager: true,
	}
	for _, ready := range []time.Duration{0, 150 * time.Millisecond, 40 * time.Second} {
		k, now, probes := New([]dcos.Check{usual}, begun, 7), begun, 0
		for ; k.health().NotReady(); probes++ {
			up := k.Due().Sub(begun) >= ready
			now, _ = step(k, func(Run) Outcome { return Outcome{OK: up} })
		}
		if late := now.Sub(begun) - ready; late > ready/eagerShare+eagerPause || probes > 70 || k.Due().Sub(now) != time.Minute {
			t.Errorf("ready after %v: found %v later, with %d probes; the next is due in %v", ready, late, probes, k.Due().Sub(now))
		}
	}
	usual.GraceMillis = 0
	k, now, kill := New([]dcos.Check{usual}, begun, 7), begun, ""
	for kill == "" {
		now, kill = step(k, fail)
	}
	if age := now.Sub(begun); age < 5*time.Second || age > 6*time.Second {
		t.Errorf("a task that never answers is killed after %v, want its delay of 5s", age)
	}
}
