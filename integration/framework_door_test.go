package integration

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// oldPorts are the URLs of a dev cluster's ports for old clients.
type oldPorts struct{ mesos, agent, marathon string }

// startDevForOldClients starts `dcos dev --mesos` on free ports.
func startDevForOldClients(t *testing.T, args ...string) (*dev, oldPorts) {
	t.Helper()
	d := startDev(t, append([]string{"--mesos", "--mesos-port=0", "--mesos-agent-port=0", "--marathon-port=0", "--api-port=0"}, args...)...)
	at := d.says(t, time.Minute, `Mesos is at (\S+), its agent at (\S+), Marathon at (\S+)`)
	return d, oldPorts{"http://" + at[1], "http://" + at[2], "http://" + at[3]}
}

// wantAnswer makes a request, with a JSON body if there is one, and returns the answer. The
// test fails unless that has a status and contains a text. Each header is "Name: value".
func wantAnswer(t *testing.T, method, url, body string, status int, text string, headers ...string) string {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if body != "" {
		r.Header.Set("Content-Type", "application/json")
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	r.Close = true
	res, err := (&http.Client{Timeout: time.Minute}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil || res.StatusCode != status || !strings.Contains(string(b), text) {
		t.Errorf("%s %s %.100s: %s %.1500s (%v), want %d with %q", method, r.URL.Redacted(), body, res.Status, b, err, status, text)
	}
	return string(b)
}

// Includes scenario 81.
func TestFrameworkOldClientsGetInByPasswordOrAsAListedApp(t *testing.T) {
	parallel(t)
	d, at := startDevForOldClients(t, "--mesos-trust=/listed=admin")
	const password = "correct horse battery"
	if _, errs, code := d.run(t, password+"\n", "user", "create", "reader", "--grant", "/=read", "--password-file", "-"); code != 0 {
		t.Fatal(errs)
	}
	reader := func(base string) string {
		return strings.Replace(base, "://", "://"+url.UserPassword("reader", password).String()+"@", 1)
	}
	for _, address := range []string{at.mesos + "/master/state", at.marathon + "/v2/apps", at.agent + "/files/debug", d.url + "/mesos/state"} {
		wantAnswer(t, "GET", address, "", 401, "")
		wantAnswer(t, "GET", reader(address), "", 200, "{")
	}
	wantAnswer(t, "POST", reader(at.marathon)+"/v2/apps", `{"id":"a","cmd":"true"}`, 403, "reader")

	// Both apps call from the same address.
	for app, status := range map[string]int{"listed": 200, "other": 401} {
		ask := fmt.Sprintf(`curl -s -o /dev/null -o /dev/null -o /dev/null -w %%{http_code}, %s/state %[1]s/slaves %s/files/debug; sleep 600`, at.mesos, at.agent)
		if _, errs, code := d.run(t, fmt.Sprintf(`{"id":%q,"cmd":%q,"cpus":0.05,"mem":32}`, app, ask), "marathon", "app", "add"); code != 0 {
			t.Fatal(errs)
		}
		task, want := d.runningTasks(t, "/"+app, 1)[0].ID, strings.Repeat(fmt.Sprint(status, ","), 3)
		eventually(t, time.Minute, "the answers to "+app, func() error {
			if got, _, _ := d.run(t, "", "task", "log", task); !strings.Contains(got, want) {
				return fmt.Errorf("got %q, want %s", got, want)
			}
			return nil
		})
		files, sandbox := reader(at.agent)+"/files/", "/slaves/s/frameworks/f/executors/"+task+"/runs/latest"
		wantAnswer(t, "GET", files+"browse?path="+sandbox, "", 200, "/stdout")
		wantAnswer(t, "GET", files+"read?offset=-1&path="+sandbox+"/stdout", "", 200, `"offset":12`)
		wantAnswer(t, "GET", files+"read?offset=4&length=3&path="+sandbox+"/stdout", "", 200, fmt.Sprintf(`"data":"%d"`, status))
		wantAnswer(t, "GET", files+"browse?path="+sandbox+"/..", "", 400, "leaves the sandbox")
	}

	wantAnswer(t, "POST", at.mesos+"/master/mesos.scheduler.Call", "x", 501, "v1", "Libprocess-From: scheduler-1@127.0.0.1:1")
	d.says(t, time.Minute, "libmesos.*dcos spark run")
}
