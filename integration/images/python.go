package images

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// wheels are packages of the Python Package Index, with what they need. Their
// modules go to dir, their programs to usr/local/bin.
type wheels struct {
	dir      string
	packages []string // name==version
}

// source is the source archive of a project in the Python Package Index.
type source struct {
	project string // name==version
	// to has the directory in the image for directories of the archive.
	to      map[string]string
	without []string // prefixes of paths in the archive
}

// python are the parts of Debian's Python that programs need.
var python = []string{"usr/bin/python3.11", "usr/lib/python3.11/"}

// tree returns the files of the packages.
func (w wheels) tree(ctx context.Context) (tree, error) {
	if err := cache.Need(ctx, cache.Tool{Program: "pip3", Package: "python3-pip"}); err != nil {
		return nil, err
	}
	machine := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]
	from, err := cache.Build(ctx, "wheels/"+hash(w.packages...), func(ctx context.Context, dir string) error {
		return cache.Run(exec.CommandContext(ctx, "pip3", slices.Concat([]string{
			"download", "-q", "--disable-pip-version-check", "--only-binary=:all:", "--python-version=3.11", "--dest=" + dir,
			"--platform=manylinux2014_" + machine, "--platform=manylinux_2_28_" + machine,
		}, w.packages)...))
	})
	if err != nil {
		return nil, err
	}
	files, err := filepath.Glob(filepath.Join(from, "*.whl"))
	if err != nil {
		return nil, err
	}
	out := tree{}
	for _, file := range files {
		if err := out.addWheel(file, w.dir); err != nil {
			return nil, fmt.Errorf("unpack %s: %w", filepath.Base(file), err)
		}
	}
	return out, nil
}

func (t tree) addWheel(file, dir string) error {
	z, err := zip.OpenReader(file)
	if err != nil {
		return err
	}
	defer z.Close()
	for _, f := range z.File {
		if f.FileInfo().IsDir() {
			continue
		}
		name, mode := filepath.Join(dir, f.Name), int64(0o644|f.Mode()&0o111)
		if _, program, ok := strings.Cut(f.Name, ".data/scripts/"); ok {
			name, mode = "usr/local/bin/"+program, 0o755
		}
		r, err := f.Open()
		if err != nil {
			return err
		}
		data, err := io.ReadAll(io.LimitReader(r, maxPackageFile))
		_ = r.Close()
		if err != nil {
			return err
		}
		t[name] = entry{mode: mode, data: data}
	}
	return nil
}

// tree returns the files of the archive.
func (s source) tree(ctx context.Context) (tree, error) {
	if err := cache.Need(ctx, cache.Tool{Program: "pip3", Package: "python3-pip"}); err != nil {
		return nil, err
	}
	from, err := cache.Build(ctx, "sources/"+hash(s.project), func(ctx context.Context, dir string) error {
		return cache.Run(exec.CommandContext(ctx, "pip3", "download", "-q", "--disable-pip-version-check", "--no-deps", "--no-binary=:all:", "--dest="+dir, s.project))
	})
	if err != nil {
		return nil, err
	}
	files, err := filepath.Glob(filepath.Join(from, "*.tar.gz"))
	if err != nil || len(files) != 1 {
		return nil, errors.Join(err, fmt.Errorf("%d archives in %s, want 1", len(files), from))
	}
	f, err := os.Open(files[0])
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	out := tree{}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return nil, fmt.Errorf("unpack %s: %w", filepath.Base(files[0]), err)
		}
		_, name, _ := strings.Cut(h.Name, "/")
		to := s.place(name)
		if h.Typeflag != tar.TypeReg || to == "" {
			continue
		}
		data, err := io.ReadAll(io.LimitReader(r, maxPackageFile))
		if err != nil {
			return nil, fmt.Errorf("unpack %s: %w", h.Name, err)
		}
		out[to] = entry{mode: 0o644 | h.Mode&0o111, data: data}
	}
}

// place returns where a file of the archive is in the image, "" if it is left out.
func (s source) place(name string) string {
	if slices.ContainsFunc(s.without, func(w string) bool { return strings.HasPrefix(name, w) }) {
		return ""
	}
	for from, to := range s.to {
		if rest, ok := strings.CutPrefix(name, from+"/"); ok {
			return filepath.Join(to, rest)
		}
	}
	return ""
}
