package integration

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// formsOf returns what a text looks like in clear, in hex, and at each of the three
// offsets that it can have in base64.
func formsOf(text string) [][]byte {
	inHex := hex.EncodeToString([]byte(text))
	all := [][]byte{[]byte(text), []byte(inHex), []byte(strings.ToUpper(inHex))}
	for skip := range 3 {
		whole := []byte(text[skip : skip+(len(text)-skip)/3*3])
		all = append(all, base64.StdEncoding.AppendEncode(nil, whole), base64.URLEncoding.AppendEncode(nil, whole))
	}
	return all
}

// evidence holds what a cluster has shown or stored, by the place where it was found.
type evidence map[string][]byte

// holders returns the places that hold a text in any form, sorted.
func (e evidence) holders(text string) []string {
	forms := formsOf(text)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(e)), func(place string) bool {
		return !slices.ContainsFunc(forms, func(form []byte) bool { return bytes.Contains(e[place], form) })
	})
}

// at returns the places whose names contain a text.
func (e evidence) at(part string) evidence {
	out := maps.Clone(e)
	maps.DeleteFunc(out, func(place string, _ []byte) bool { return !strings.Contains(place, part) })
	return out
}

func TestApplicationSearchFindsATextInEveryForm(t *testing.T) {
	t.Parallel()
	const text = "marked-value-of-a-secret"
	e := evidence{"clear": []byte("a " + text), "hex": hex.AppendEncode(nil, []byte("a"+text))}
	for _, before := range []string{"", "a", "ab"} {
		e["base64 after "+before] = base64.StdEncoding.AppendEncode(nil, []byte(before+text+"z"))
	}
	want := slices.Sorted(maps.Keys(e))
	e["another"] = []byte("marked-value-of-a-volume")
	if got := e.holders(text); !slices.Equal(got, want) {
		t.Errorf("found in %q, want %q", got, want)
	}
}

// filesIn returns the files below directories. It follows no links.
func filesIn(t *testing.T, dirs ...string) evidence {
	t.Helper()
	e := evidence{}
	for _, dir := range dirs {
		err := filepath.WalkDir(dir, func(at string, d fs.DirEntry, err error) error {
			if err == nil && d.Type().IsRegular() {
				e[at], err = os.ReadFile(at)
			}
			if errors.Is(err, fs.ErrNotExist) { // the cluster goes on working
				return nil
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return e
}

// commandLines returns the arguments of the machine's processes, which all its users see.
func commandLines() evidence {
	e := evidence{}
	names, _ := filepath.Glob("/proc/[0-9]*/cmdline") // fails only for a bad pattern
	for _, name := range names {
		e[name], _ = os.ReadFile(name) // the process may have ended
	}
	return e
}

// prober asks a dev cluster as its administrator.
type prober struct {
	d     *dev
	token string
	http  *http.Client
}

func newProber(t *testing.T, d *dev) *prober {
	t.Helper()
	p := &prober{d: d, token: d.token(t), http: &http.Client{Transport: &http.Transport{}}}
	p.http.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	t.Cleanup(p.http.CloseIdleConnections)
	return p
}

func (p *prober) open(ctx context.Context, t *testing.T, path, accept string) *http.Response {
	t.Helper()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, p.d.url+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Authorization", "token="+p.token)
	r.Header.Set("Accept", accept)
	res, err := p.http.Do(r)
	if err != nil {
		t.Fatalf("GET %s: %v", path, err)
	}
	return res
}

// get returns the whole answer to a request, or the beginning of a stream.
func (p *prober) get(t *testing.T, path string) []byte {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	res := p.open(ctx, t, path, "*/*")
	defer res.Body.Close()
	endless := strings.HasPrefix(res.Header.Get("Content-Type"), "text/event-stream")
	if endless {
		defer time.AfterFunc(100*time.Millisecond, cancel).Stop()
	}
	body, err := io.ReadAll(res.Body)
	if err != nil && !endless {
		t.Fatalf("GET %s: %v", path, err)
	}
	return body
}

// follow records the streams of events, with all topics, until the result is called.
func (p *prober) follow(t *testing.T) func() evidence {
	t.Helper()
	topics := regexp.MustCompile(`expected one of ([a-z, -]+)`).FindSubmatch(p.get(t, "/dcos/v1/stream?topics=which"))
	if topics == nil {
		t.Fatal("the refusal of an unknown topic does not list the topics")
	}
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	ends := map[string]chan []byte{}
	for _, path := range []string{"/v2/events", "/dcos/v1/stream?topics=" + strings.ReplaceAll(string(topics[1]), " ", "")} {
		res, end := p.open(ctx, t, path, "text/event-stream"), make(chan []byte, 1)
		ends[path] = end
		go func() { // until ctx ends
			defer res.Body.Close()
			body, _ := io.ReadAll(res.Body) // it ends with an error
			end <- body
		}()
	}
	return func() evidence {
		cancel()
		e := evidence{}
		for path, end := range ends {
			e[path] = <-end
		}
		return e
	}
}

// routes returns the paths of all GET routes: those of the golden list, and those that the
// cluster describes.
func (p *prober) routes(t *testing.T) []string {
	t.Helper()
	golden, err := os.ReadFile(filepath.Join(root, "pkg", "api", "apitest", "testdata", "routes.txt"))
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, m := range regexp.MustCompile(`(?m)^GET +(\S+):`).FindAllSubmatch(golden, -1) {
		all = append(all, strings.ReplaceAll(string(m[1]), "...}", "}"))
	}
	var described struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal(p.get(t, "/dcos/v1/meta/openapi.json"), &described); err != nil {
		t.Fatal(err)
	}
	for path, methods := range described.Paths {
		if methods["get"] != nil {
			all = append(all, path)
		}
	}
	slices.Sort(all)
	if all = slices.Compact(all); len(all) < 90 {
		t.Fatalf("only %d routes: %q", len(all), all)
	}
	return all
}

var parameter = regexp.MustCompile(`\{[^}]*\}`)

// everything asks every GET route. values holds what to try for each parameter of a path;
// those under "" are for all that it does not name.
func (p *prober) everything(t *testing.T, query string, values map[string][]string) evidence {
	t.Helper()
	e := evidence{}
	for todo := p.routes(t); len(todo) > 0; todo = todo[1:] {
		path := todo[0]
		name := parameter.FindString(path)
		if name == "" {
			joint := "?"
			if strings.Contains(path, "?") {
				joint = "&"
			}
			if !strings.HasSuffix(path, "/logout") {
				e[path+joint+query] = p.get(t, path+joint+query)
			}
			continue
		}
		tries, named := values[name]
		if !named {
			tries = values[""]
		}
		for _, value := range tries {
			todo = append(todo, strings.Replace(path, name, value, 1))
		}
	}
	return e
}
