package backup

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/iotest"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/dcos-go/dcos/pkg/dcos"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func refused(t *testing.T, err, kind error, words string) {
	t.Helper()
	if !errors.Is(err, kind) || !strings.Contains(err.Error(), words) {
		t.Errorf("got %v, want %v with %q", err, kind, words)
	}
}

func newSeries(t *testing.T) (*Series, string) {
	dir := filepath.Join(t.TempDir(), "db")
	return &Series{objects: directory(dir), chunk: 1000}, dir
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return b
}

func save(ctx context.Context, s *Series, name string, data []byte, logsFrom string) error {
	if err := s.Begin(ctx, name); err != nil {
		return err
	}
	if err := s.Put(ctx, name, "p", bytes.NewReader(data), logsFrom); err != nil {
		return err
	}
	_, err := s.Seal(ctx, name, "db")
	return err
}

func load(ctx context.Context, s *Series, name string) ([]byte, error) {
	var out bytes.Buffer
	r, err := s.Restore(ctx, name)
	if err == nil {
		err = r.Read(ctx, "p", &out)
	}
	return out.Bytes(), err
}

func sh(t *testing.T, dir, script string) string {
	t.Helper()
	c := exec.CommandContext(t.Context(), "sh", "-ec", script)
	c.Dir = dir
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

func oddTree(t *testing.T) string {
	dir := t.TempDir()
	sh(t, dir, `mkdir -p a/b empty; head -c 9000 /dev/urandom >a/b/f; ln a/b/f hard; ln -s /nowhere soft; : >"$(printf 'odd \377\n.')"
		ln -s "$(printf '\376')" 'a"\b'; seq 90000 >a.txt; touch -d 1960-01-01 a.txt
		truncate -s 20M sparse; [ "$(id -u)" != 0 ] || chown 12:34 hard; chmod 2750 a; chmod 400 hard`)
	return dir
}

func sameTree(t *testing.T, dir, as string) {
	t.Helper()
	const look = `find . -type l -printf '%p %l\n' -o -printf '%p %M %n %U %G %T@\n' | sort; cksum hard sparse a.txt; du -m sparse`
	if got, want := sh(t, dir, look), sh(t, as, look); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestATreeComesBackAsItWas(t *testing.T) { bothFormats(t, aTreeComesBack) }

func aTreeComesBack(t *testing.T, s *Series, _ string) {
	ctx, from, to, volume, piped := t.Context(), oddTree(t), filepath.Join(t.TempDir(), "data"), t.TempDir(), t.TempDir()
	must(t, s.Begin(ctx, "1"))
	must(t, s.PutPath(ctx, "1", "p", from, ""))
	m, err := s.Seal(ctx, "1", "db")
	if must(t, err); m.Changed() || m.Bytes() < 9000 {
		t.Errorf("got %+v", m)
	}
	r, err := s.Restore(ctx, "1")
	must(t, err)
	must(t, r.Get(ctx, "p", to))
	must(t, r.Fill(ctx, "p", volume))
	must(t, r.Fill(ctx, "p", volume))
	stream, err := load(ctx, s, "1")
	must(t, errors.Join(err, unpack(bytes.NewReader(stream), piped)))
	for _, dir := range []string{to, volume, piped} {
		sameTree(t, dir, from)
	}
	refused(t, r.Get(ctx, "p", to), dcos.ErrConflict, "overwrites nothing")
	refused(t, r.Get(ctx, "p", to+"/hard"), dcos.ErrConflict, "overwrites nothing")
	refused(t, r.Get(ctx, "q", to+"2"), dcos.ErrNotFound, "only p")
}

func TestAChangeDuringTheCopyIsNoticed(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "f")
	must(t, os.WriteFile(file, noise(200_000), 0o600))
	check, _, err := pack(dir, &chunker{size: 50_000, store: func([]byte) error { return os.Truncate(file, 1) }})
	must(t, err)
	changed, err := check()
	if must(t, err); !changed {
		t.Error("it was not")
	}
}

func TestDamageToAnyFileIsNamedAndRestoresNothing(t *testing.T) {
	s, dir := newSeries(t)
	must(t, save(t.Context(), s, "1", noise(2500), ""))
	files, _ := filepath.Glob(dir + "/backups/1/data/*")
	if len(files) != 3 {
		t.Fatal(files)
	}
	for _, file := range append(files, dir+"/backups/1/manifest.json") {
		good, err := os.ReadFile(file)
		must(t, err)
		flipped := slices.Clone(good)
		flipped[len(good)/2] ^= 1
		for _, bad := range [][]byte{flipped, good[:len(good)-1], nil} {
			must(t, os.WriteFile(file, bad, 0o600))
			to := t.TempDir()
			r, err := s.Restore(t.Context(), "1")
			if err == nil {
				err = r.Get(t.Context(), "p", to+"/f")
			}
			refused(t, err, dcos.ErrInvalid, filepath.Base(file))
			if left, _ := os.ReadDir(to); len(left) > 0 {
				t.Errorf("%v is left", left)
			}
		}
		must(t, os.WriteFile(file, good, 0o600))
	}
	must(t, errors.Join(os.Remove(files[2]), os.Remove(dir+"/backups/1/manifest.json")))
	_, err := s.Seal(t.Context(), "1", "db")
	refused(t, err, dcos.ErrInvalid, "is missing")
}

// dying takes a number of changes, and then none.
type dying struct {
	objects
	left int
}

func (d *dying) put(ctx context.Context, key string, data []byte) error {
	if d.left--; d.left < 0 {
		return explain(syscall.EIO)
	}
	return d.objects.put(ctx, key, data)
}

func (d *dying) remove(ctx context.Context, key string) error {
	if d.left--; d.left < 0 {
		return explain(syscall.EIO)
	}
	return d.objects.remove(ctx, key)
}

func TestAnInterruptionAtAnyStepLeavesAGoodBackupAndNoLitter(t *testing.T) {
	ctx, data := t.Context(), noise(1500)
	for steps, done := 0, false; !done; steps++ {
		s, dir := newSeries(t)
		must(t, save(ctx, s, "1", data, ""))
		weak := &Series{objects: &dying{s.objects, steps}, chunk: s.chunk}
		done = save(ctx, weak, "2", data, "") == nil && weak.Prune(ctx, "2") == nil
		found, err := Find(ctx, Place{URL: filepath.Dir(dir)})
		must(t, err)
		if found = slices.DeleteFunc(found, func(f Found) bool { return !f.Complete }); len(found) == 0 || steps > 30 {
			t.Fatalf("after %d steps: %v", steps, found)
		}
		for _, f := range found {
			if got, err := load(ctx, s, f.Name); err != nil || !bytes.Equal(got, data) || f.URL != dir {
				t.Fatalf("after %d steps: %v: %v", steps, f, err)
			}
		}
		must(t, save(ctx, s, "3", data, ""))
		if left, _ := os.ReadDir(dir + "/backups"); len(left) != len(found)+1 {
			t.Fatalf("after %d steps: %v", steps, left)
		}
	}
}

func TestAFailedBackupReplacesNoGoodOne(t *testing.T) { bothFormats(t, aFailedBackup) }

func aFailedBackup(t *testing.T, s *Series, _ string) {
	ctx := t.Context()
	must(t, save(ctx, s, "1", nil, ""))
	refused(t, s.Put(ctx, "2", "p", strings.NewReader("x"), ""), dcos.ErrConflict, "same shared directory")
	must(t, s.Begin(ctx, "2"))
	refused(t, s.Put(ctx, "2", "../p", strings.NewReader("x"), ""), dcos.ErrInvalid, "name of a part")
	refused(t, s.Put(ctx, "2", "p", iotest.TimeoutReader(strings.NewReader("x")), ""), iotest.ErrTimeout, "")
	_, err := s.Seal(ctx, "2", "db")
	refused(t, err, dcos.ErrConflict, "nothing was put")
	refused(t, s.Prune(ctx, "2"), dcos.ErrConflict, "older ones stay")
	_, err = load(ctx, s, "2")
	refused(t, err, dcos.ErrNotFound, "never completed")
	_, err = load(ctx, s, "1")
	must(t, err)
}

func TestLogsStayWhileABackupNeedsThem(t *testing.T) { bothFormats(t, logsStay) }

func logsStay(t *testing.T, s *Series, dir string) {
	ctx := t.Context()
	for _, name := range []string{"0.history", "01", "01.base", "02", "02.base", "03", "03"} {
		must(t, s.PutLog(ctx, name, []byte(name)))
	}
	refused(t, s.PutLog(ctx, "03", nil), dcos.ErrConflict, "other content")
	for _, name := range []string{"1", "2", "3"} {
		must(t, save(ctx, s, name, nil, "0"+name))
	}
	must(t, s.Prune(ctx, "2"))
	if got, err := s.Logs(ctx); err != nil || !slices.Equal(got, []string{"0.history", "02", "02.base", "03"}) {
		t.Errorf("got %v, %v", got, err)
	}
	_, err := s.GetLog(ctx, "01")
	refused(t, err, dcos.ErrNotFound, "01")
	must(t, os.Truncate(dir+"/logs/02", 65))
	_, err = s.GetLog(ctx, "02")
	refused(t, err, dcos.ErrInvalid, "damaged")
	refused(t, save(ctx, s, "4", nil, "04"), dcos.ErrInvalid, "logs/04 is missing")
	must(t, os.WriteFile(dir+"/logs/04", nil, 0o600))
	refused(t, save(ctx, s, "5", nil, "03"), dcos.ErrInvalid, "log 04 is damaged")
	must(t, os.RemoveAll(filepath.Dir(dir)))
	_, err = s.GetLog(ctx, "03")
	refused(t, err, dcos.ErrUnavailable, "mounted")
}

func TestAListOfABucketHasAllPagesDespiteAFailure(t *testing.T) {
	fail := make(chan int, 1)
	fail <- http.StatusServiceUnavailable
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(fail) > 0 {
			w.WriteHeader(<-fail)
			return
		}
		first := !r.URL.Query().Has("continuation-token")
		fmt.Fprintf(w, "<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>t</NextContinuationToken><Contents><Key>f/logs/%[1]t</Key></Contents></ListBucketResult>", first)
	}))
	defer server.Close()
	key := filepath.Join(t.TempDir(), "key")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	s, err := Open(Place{URL: "s3://b/f", Endpoint: server.URL, KeyFile: key, CA: string(ca)})
	must(t, err)
	must(t, os.WriteFile(key, []byte("hunter2"), 0o600))
	_, err = s.Logs(t.Context())
	refused(t, err, dcos.ErrInvalid, "AWS_ACCESS_KEY_ID")
	must(t, os.WriteFile(key, []byte("AWS_ACCESS_KEY_ID=a\nAWS_SECRET_ACCESS_KEY=hunter2"), 0o600))
	if got, err := s.Logs(t.Context()); err != nil || !slices.Equal(got, []string{"false", "true"}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestRefusalsOfABucketAreNamed(t *testing.T) {
	for _, c := range []struct {
		status      int
		code, words string
		kind        error
	}{
		{404, "NoSuchKey", "lacks", dcos.ErrNotFound},
		{404, "NoSuchBucket", "no bucket b", dcos.ErrInvalid},
		{404, "", "endpoint", dcos.ErrInvalid},
		{403, "SignatureDoesNotMatch", "(secret)", dcos.ErrDenied},
		{403, "QuotaExceeded", "full", dcos.ErrExhausted},
		{400, "IncompleteBody", "fails", dcos.ErrUnavailable},
		{408, "", "fails", dcos.ErrUnavailable},
		{409, "OperationAborted", "fails", dcos.ErrUnavailable},
		{301, "PermanentRedirect", "region", dcos.ErrInvalid},
	} {
		body := "<Error><Code>" + c.code + "</Code><Message>hunter2</Message></Error>"
		refused(t, (&bucket{name: "b"}).refusal(c.status, []byte(body), aws.Credentials{SecretAccessKey: "hunter2"}), c.kind, c.words)
	}
}

func FuzzStoredBytesWriteNothingOutside(f *testing.F) {
	for _, name := range []string{"../out", "up/out", "in"} {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		must(f, errors.Join(w.WriteHeader(&tar.Header{Name: "up", Typeflag: tar.TypeSymlink, Linkname: ".."}), w.WriteHeader(&tar.Header{Name: name}), w.Close()))
		f.Add(b.Bytes())
	}
	f.Add([]byte(`{"format":1,"name":"1","parts":[{"name":"p","try":"t","chunks":[""]}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		s, dir := newSeries(t)
		must(t, s.objects.put(t.Context(), "logs/1", data))
		must(t, s.objects.put(t.Context(), keyOf("1", manifestFile), fmt.Appendf(nil, `{"sha256":%q,"content":%s}`, checksum(data), data)))
		_, _ = s.GetLog(t.Context(), "1")
		_, _ = load(t.Context(), s, "1")
		_ = unpack(io.LimitReader(bytes.NewReader(data), 1<<20), dir)
		if all, _ := os.ReadDir(filepath.Dir(dir)); len(all) != 1 {
			t.Errorf("got %v", all)
		}
	})
}

func TestAFileThatIsReplacedWhileItIsListedIsSavedWhole(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	must(t, err)
	defer root.Close()
	must(t, errors.Join(root.WriteFile("dump", []byte("old"), 0o600), root.WriteFile("next", []byte("new and longer"), 0o600)))
	listed, err := root.Lstat("dump")
	must(t, errors.Join(err, root.Rename("next", "dump")))
	var archive bytes.Buffer
	p := packer{root: root, out: tar.NewWriter(&archive)}
	if must(t, p.add("dump", listed)); !strings.HasSuffix(archive.String(), "new and longer") {
		t.Errorf("the archive is %q", archive.String())
	}
}

func TestATrialFindsDamageAndLeavesNothing(t *testing.T) {
	bothFormats(t, func(t *testing.T, s *Series, dir string) {
		ctx, volume := t.Context(), t.TempDir()
		sh(t, volume, "mkdir -p .dcos-trial/left other")
		must(t, errors.Join(s.PutLog(ctx, "01", nil), s.Begin(ctx, "1"), s.PutPath(ctx, "1", "tree", volume, ""), save(ctx, s, "1", noise(900), "01")))
		r, err := s.Restore(ctx, "1")
		must(t, err)
		must(t, r.Try(ctx, volume))
		sh(t, dir, "rm logs/01")
		refused(t, r.Try(ctx, volume), dcos.ErrInvalid, "logs/01 is missing")
		sh(t, dir, "rm -rf data backups/1/data")
		refused(t, r.Try(ctx, volume), dcos.ErrInvalid, "data/")
		if left := sh(t, volume, "ls -A"); left != "other\n" {
			t.Errorf("got %q", left)
		}
	})
}
