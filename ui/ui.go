// Package ui is the cluster's web page, built from src/ and embedded.
//
// It serves the files under dist/ compressed as they are stored, with the security
// headers of every response. Files with a hash in their name are cached forever,
// others are revalidated. The page loads nothing from other origins. The package
// does not know the API that the page uses.
package ui

import (
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"
)

//go:embed all:dist
var dist embed.FS

// policy allows the page to use its own files and origin only. No other page may
// embed it in a frame.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; " +
	"connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; form-action 'self'"

// assets contains the files with a hash of their content in their name.
const assets = "assets/"

// File is one compressed file of the page.
type File struct {
	Type   string // media type
	Size   int    // of the content
	Sum    string // SHA-256 of the content, in hex
	Packed []byte // gzip
}

// Patterns returns the paths that the page needs, as patterns of net/http without a
// method. The page keeps its own routes after the "#".
func Patterns() []string { return []string{"/{$}", "/" + assets + "{file}"} }

// Files returns the page's files by name: index.html, assets/...
func Files() map[string]File {
	files, err := readFiles()
	if err != nil {
		panic("ui: the embedded page is damaged: " + err.Error()) // the tests of this package read it too
	}
	return files
}

func readFiles() (map[string]File, error) {
	text, err := dist.ReadFile("dist/manifest.json")
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	var manifest struct {
		Files map[string]struct {
			Type   string `json:"type"`
			Size   int    `json:"size"`
			SHA256 string `json:"sha256"`
		} `json:"files"`
	}
	if err := json.Unmarshal(text, &manifest); err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	out := make(map[string]File, len(manifest.Files))
	for name, m := range manifest.Files {
		packed, err := dist.ReadFile("dist/" + name + ".gz")
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", name, err)
		}
		out[name] = File{Type: m.Type, Size: m.Size, Sum: m.SHA256, Packed: packed}
	}
	if _, ok := out["index.html"]; !ok {
		return nil, fmt.Errorf("manifest names %d files but no index.html", len(out))
	}
	return out, nil
}

// Handler serves the page, also for paths that name no file, except below /assets/:
// a missing file there belongs to another version of the page.
func Handler() http.Handler { return handler(Files()) }

type handler map[string]File

// ServeHTTP implements http.Handler.
func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	head := w.Header()
	head.Set("Content-Security-Policy", policy)
	head.Set("X-Content-Type-Options", "nosniff")
	head.Set("Referrer-Policy", "no-referrer")
	head.Set("Cross-Origin-Opener-Policy", "same-origin")
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		head.Set("Allow", "GET, HEAD")
		http.Error(w, "the page supports GET and HEAD only", http.StatusMethodNotAllowed)
		return
	}
	name := strings.TrimPrefix(path.Clean("/"+r.URL.Path), "/")
	f, ok := h[name]
	switch {
	case !ok && strings.HasPrefix(name, assets):
		head.Set("Cache-Control", "no-store")
		http.Error(w, "this version of the page has no such file: reload the page", http.StatusNotFound)
		return
	case !ok:
		name, f = "index.html", h["index.html"]
	}
	head.Set("Cache-Control", "no-cache")
	if strings.HasPrefix(name, assets) {
		head.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	f.serve(w, r)
}

// serve writes the file compressed, or uncompressed for the rare client that cannot
// unpack it.
func (f File) serve(w http.ResponseWriter, r *http.Request) {
	head := w.Header()
	head.Set("Content-Type", f.Type)
	head.Set("Vary", "Accept-Encoding")
	packed := acceptsGzip(r.Header.Values("Accept-Encoding"))
	tag, size := `"`+f.Sum[:16]+`"`, f.Size
	if packed {
		tag, size = `"`+f.Sum[:16]+`-gz"`, len(f.Packed)
	}
	head.Set("ETag", tag)
	if matches(r.Header.Get("If-None-Match"), tag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	head.Set("Content-Length", strconv.Itoa(size))
	if packed {
		head.Set("Content-Encoding", "gzip")
	}
	if r.Method == http.MethodHead {
		return
	}
	if packed {
		_, _ = w.Write(f.Packed) // a client that went away is no error of ours
		return
	}
	if z, err := gzip.NewReader(bytes.NewReader(f.Packed)); err == nil {
		_, _ = io.Copy(w, io.LimitReader(z, int64(f.Size))) // as above
	}
}

// acceptsGzip reads Accept-Encoding: gzip must be named, and not with q=0.
func acceptsGzip(values []string) bool {
	for _, value := range values {
		for part := range strings.SplitSeq(value, ",") {
			coding, params, _ := strings.Cut(strings.TrimSpace(part), ";")
			if !strings.EqualFold(strings.TrimSpace(coding), "gzip") {
				continue
			}
			q, weighted := strings.CutPrefix(strings.ReplaceAll(strings.ToLower(params), " ", ""), "q=")
			weight, err := strconv.ParseFloat(q, 64)
			return !weighted || err == nil && weight > 0
		}
	}
	return false
}

// matches says whether one of the tags of If-None-Match is this one. Weak tags
// count: the content is what matters.
func matches(header, tag string) bool {
	for t := range strings.SplitSeq(header, ",") {
		if t = strings.TrimSpace(t); t == "*" || strings.TrimPrefix(t, "W/") == tag {
			return true
		}
	}
	return false
}
