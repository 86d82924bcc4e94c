package app

import (
	"encoding/base64"
	"fmt"
	"path"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// files reads the files that are written before a task starts. Marathon has no such field.
func (d *draft) files(at string, v any) {
	d.app.Files = nil
	for i, e := range d.list(at, v) {
		at := fmt.Sprintf("%s(%d)", at, i)
		if o, ok := d.object(at, e); ok {
			d.app.Files = append(d.app.Files, d.file(at, o))
		}
	}
}

func (d *draft) file(at string, o *object) dcos.File {
	d.onlyFields(at, o, "path", "text", "base64", "mode")
	f := dcos.File{Path: d.neededText(at, o, "path")}
	if !hasDotDot(f.Path) {
		f.Path = path.Clean(f.Path)
	}
	if v := o.values["mode"]; v != nil {
		f.Mode = d.fileMode(at+"/mode", v)
	}
	var content string
	switch text, encoded := o.values["text"], o.values["base64"]; {
	case (text == nil) == (encoded == nil):
		d.rule(at, "must have exactly one of text and base64")
	case text != nil:
		content, _ = d.text(at+"/text", text)
	default:
		s, _ := d.text(at+"/base64", encoded)
		raw, err := base64.StdEncoding.DecodeString(s)
		if content = string(raw); err != nil {
			d.rule(at+"/base64", "%v", err)
		}
	}
	if content != "" {
		f.Parts = []dcos.FilePart{{Text: content}}
	}
	return f
}

// fileMode reads permission bits. It takes no number, since 644 and 420 could both mean
// rw-r--r--.
func (d *draft) fileMode(at string, v any) uint32 {
	s, _ := v.(string)
	mode, err := strconv.ParseUint(s, 8, 9)
	if err != nil || mode == 0 {
		d.otherType(at, "error.expected.jsstring", v, `an octal mode in quotes, like "0644"`)
	}
	if mode == dcos.DefaultFileMode {
		return 0
	}
	return uint32(mode)
}

func (d *draft) checkFiles() {
	if err := d.app.CheckFiles(); err != nil {
		d.refused("/files", err)
	}
}

func renderFiles(files []dcos.File) []client.AppFile {
	var out []client.AppFile
	for _, f := range files {
		var content strings.Builder
		for _, p := range f.Parts {
			content.WriteString(p.Text)
		}
		one := client.AppFile{Path: f.Path}
		if text := content.String(); utf8.ValidString(text) && !strings.ContainsRune(text, 0) {
			one.Text = &text
		} else {
			one.Base64 = []byte(text)
		}
		if f.Mode != 0 {
			one.Mode = fmt.Sprintf("%04o", f.Mode)
		}
		out = append(out, one)
	}
	return out
}
