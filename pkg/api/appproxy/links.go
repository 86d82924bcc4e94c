package appproxy

import (
	"bytes"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
)

// The characters around a link.
const (
	beforeLink = "\"'`(="
	afterLink  = "\"'`)/?#> "
)

var withLinks = []string{"text/html", "application/xhtml+xml", "text/css", "text/javascript", "application/javascript"}

// rewriteLinks puts a pass before the links of an answer that begin with prefix. Relative
// links keep the pass by themselves.
func rewriteLinks(res *http.Response, prefix, pass string) {
	kind, _, _ := mime.ParseMediaType(res.Header.Get("Content-Type"))
	partOrStream := res.StatusCode == http.StatusPartialContent || res.StatusCode == http.StatusSwitchingProtocols
	if !slices.Contains(withLinks, kind) || partOrStream || res.Header.Get("Content-Encoding") != "" {
		return
	}
	res.Body, res.ContentLength = &links{ReadCloser: res.Body, prefix: []byte(prefix), pass: pass}, -1
	res.Header.Del("Content-Length")
	res.Header.Del("Accept-Ranges")
}

// links rewrites a body as it arrives. It holds back only what may be the start of a link.
type links struct {
	io.ReadCloser
	prefix []byte
	pass   string

	held []byte
	last byte // before held
	out  bytes.Buffer
	err  error
}

// Read implements io.Reader.
func (l *links) Read(p []byte) (int, error) {
	for l.out.Len() == 0 && l.err == nil && len(p) > 0 {
		var n int
		n, l.err = l.ReadCloser.Read(p)
		l.held = append(l.held, p[:n]...)
		l.scan()
	}
	if l.out.Len() > 0 {
		return l.out.Read(p)
	}
	return 0, l.err
}

func (l *links) scan() {
	rest := l.held
	for ; len(rest) > 0; l.last, rest = rest[0], rest[1:] {
		if rest[0] == '/' && strings.IndexByte(beforeLink, l.last) >= 0 {
			if l.err == nil && bytes.HasPrefix(l.prefix, rest) {
				break
			}
			if after, ok := bytes.CutPrefix(rest, l.prefix); ok && len(after) > 0 && strings.IndexByte(afterLink, after[0]) >= 0 {
				l.out.WriteString(l.pass)
			}
		}
		l.out.WriteByte(rest[0])
	}
	l.held = append(l.held[:0], rest...)
}
