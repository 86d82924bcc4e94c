//go:build root

package container

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// seeded returns an image with contents at the paths of its volumes.
func (b *bench) seeded() []string {
	b.t.Helper()
	layers := b.layers()
	top := layers[0]
	for _, err := range []error{
		os.MkdirAll(filepath.Join(top, "srv/www/sub"), 0o755),
		os.WriteFile(filepath.Join(top, "srv/www/page"), []byte("hello\n"), 0o640),
		os.WriteFile(filepath.Join(top, "srv/www/sub/deep"), []byte("deep\n"), 0o600),
		os.Link(filepath.Join(top, "srv/www/page"), filepath.Join(top, "srv/www/twin")),
		os.Symlink("../../etc/passwd", filepath.Join(top, "srv/www/link")),
		unix.Mkfifo(filepath.Join(top, "srv/www/pipe"), 0o600),
		os.Chown(filepath.Join(top, "srv/www/page"), 1234, 1235),
		os.Chown(filepath.Join(top, "srv/www"), 1234, 1235),
		os.Chmod(filepath.Join(top, "srv/www"), 0o750|os.ModeSetgid),
		os.Symlink("/srv/www", filepath.Join(top, "absolute")),
		os.Symlink("../../../../../../etc", filepath.Join(top, "up")),
	} {
		if err != nil {
			b.t.Fatal(err)
		}
	}
	return layers
}

// VOLUME works as in Docker: a separate mount that starts with the image's
// contents, including owners, modes and links. The image stays unchanged.
func TestVolumeOfTheImageBeginsWithItsContents(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	layers := b.seeded()
	s := b.image("web", layers, `cd /srv/www; cat page sub/deep; ls -ln . | tr -s ' ' | grep -E 'page|twin|link|pipe|sub' | while read mode n u g size rest; do echo "$mode $n $u $g ${rest##*:[0-9][0-9] }"; done
ls -lnd . | tr -s ' ' | while read mode n u g rest; do echo "$mode $u $g"; done
echo changed >page; cat twin; cat /empty/none 2>/dev/null; echo x >/empty/mine; cat /absolute/page
grep -cE ' (/srv/www|/empty) ' /proc/self/mountinfo; ls -l /mnt/mesos/sandbox/.volumes | grep -c .`)
	s.Binds = []dcos.Bind{{Target: "/empty", FromImage: true}, {Target: "/srv/www", FromImage: true}}
	want := `hello
deep
lrwxrwxrwx 1 0 0 link -> ../../etc/passwd
-rw-r----- 2 1234 1235 page
prw------- 1 0 0 pipe
drwxr-xr-x 2 0 0 sub
-rw-r----- 2 1234 1235 twin
drwxr-s--- 1234 1235
changed
changed
2
3
`
	exit, out := b.run(s)
	if exit != (dcos.Exit{}) || out != want {
		t.Errorf("exit %+v, stderr %q\n%s", exit, b.log("web", "stderr"), cmp.Diff(want, out))
	}
	if text, err := os.ReadFile(filepath.Join(layers[0], "srv/www/page")); err != nil || string(text) != "hello\n" {
		t.Errorf("the image contains %q, %v", text, err)
	}
	// The contents stay in the sandbox.
	for name, want := range map[string]string{"srv%2Fwww/page": "changed\n", "empty/mine": "x\n"} {
		if text, err := os.ReadFile(filepath.Join(s.Sandbox, volumesDir, name)); err != nil || string(text) != want {
			t.Errorf("%s contains %q, %v", name, text, err)
		}
	}
}

func TestVolumeOfTheImageIsMadeAnewWithEachStart(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	layers := b.seeded()
	for range 2 {
		s := b.image("again", layers, "cat /srv/www/page; ls /srv/www/half 2>/dev/null; echo more >>/srv/www/page; touch /srv/www/half")
		s.Binds = []dcos.Bind{{Target: "/srv/www", FromImage: true}}
		if exit, out := b.run(s); exit != (dcos.Exit{Code: 0}) || out != "hello\n" {
			t.Errorf("exit %+v, output %q, stderr %q", exit, out, b.log("again", "stderr"))
		}
		b.remove("again")
	}
}

// An image's links do not lead out of the image, and nothing in the sandbox
// redirects a volume (case 26).
func TestVolumeOfTheImageStaysWithinImageAndSandbox26(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	layers := b.seeded()
	s := b.image("in", layers, "cat /absolute/page; cat /up/passwd | grep -c web; ls /up | grep -c shadow; true")
	s.Binds = []dcos.Bind{{Target: "/absolute", FromImage: true}, {Target: "/up", FromImage: true}}
	if exit, out := b.run(s); exit != (dcos.Exit{}) || out != "hello\n1\n0\n" {
		t.Errorf("exit %+v, output %q, stderr %q", exit, out, b.log("in", "stderr"))
	}
	elsewhere := b.t.TempDir()
	s = b.image("link", layers, "true")
	link(t, elsewhere, s.Sandbox, volumesDir)
	s.Binds = []dcos.Bind{{Target: "/srv/www", FromImage: true}}
	if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) {
		t.Errorf("a link in the sandbox: %v, want a refusal", err)
	}
	if left, err := os.ReadDir(elsewhere); err != nil || len(left) > 0 {
		t.Errorf("outside the sandbox: %v, %v", left, err)
	}
	s = b.image("file", layers, "true")
	s.Binds = []dcos.Bind{{Target: "/layer", FromImage: true}}
	if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "not a directory in the image") {
		t.Errorf("a volume over a file: %v, want a refusal", err)
	}
	s = b.image("long", layers, "true")
	s.Binds = []dcos.Bind{{Target: "/" + strings.Repeat("x", 300), FromImage: true}}
	if _, err := b.r.Start(t.Context(), s); !errors.Is(err, dcos.ErrInvalid) || !strings.Contains(err.Error(), "too long") {
		t.Errorf("a volume with a long path: %v, want a refusal", err)
	}
}

func TestOnlyAnEmptyPersistentVolumeGetsTheFilesOfTheImage(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	layers := b.seeded()
	const all = "link page pipe sub twin"
	for name, tt := range map[dcos.TaskID]struct{ has, link, below, want string }{
		"empty":   {want: all},
		"subpath": {has: "mine", below: "a/b", want: all},
		"used":    {has: "mine", want: "mine"},
		"copying": {has: copyingDir + "/half", want: all},
		"copied":  {has: copiedDir + "/rest", want: "rest"},
		"linked":  {link: filepath.Join(layers[0], "srv/www"), want: copiedDir},
	} {
		dir := t.TempDir()
		err := os.MkdirAll(filepath.Join(dir, tt.has), 0o755)
		if tt.link != "" {
			err = os.Symlink(tt.link, filepath.Join(dir, copiedDir))
		}
		if err != nil {
			t.Fatal(err)
		}
		s := b.image(name, layers, `echo $(ls -A /absolute/); ls -lnd /srv/www | while read mode n u g rest; do echo $u; done`)
		s.Binds = []dcos.Bind{
			{Target: "/none", Dir: t.TempDir(), FromImage: true},
			{Target: "/srv/www", Dir: dir, SandboxPath: tt.below, ReadOnly: tt.below != "", FromImage: true},
			{Target: "data", Dir: dir},
		}
		if exit, out := b.run(s); exit != (dcos.Exit{}) || out != tt.want+"\n1234\n" {
			t.Errorf("%s: exit %+v with %q, want %s and the image's owner", name, exit, out, tt.want)
		}
	}
}

func TestAnEmptiedVolumeIsNotFilledAgain(t *testing.T) {
	needRoot(t)
	b := newBench(t)
	layers, dir := b.seeded(), t.TempDir()
	for _, name := range []dcos.TaskID{"first", "second"} {
		s := b.image(name, layers, "ls /srv/www")
		s.Binds = []dcos.Bind{{Target: "/srv/www", Dir: dir, FromImage: true}}
		exit, out := b.run(s)
		if exit != (dcos.Exit{}) || (out == "") != (name == "second") {
			t.Errorf("%s: exit %+v with %q", name, exit, out)
		}
		entries, _ := filepath.Glob(dir + "/*")
		for _, entry := range entries {
			if err := os.RemoveAll(entry); err != nil {
				t.Fatal(err)
			}
		}
	}
}
