package images

import (
	"archive/tar"
	"bytes"
	"errors"
	"testing"

	"github.com/dcos-go/dcos/pkg/blob"
)

func FuzzReadArchive(f *testing.F) {
	f.Add("manifest.json", `[{"Config":"c","Layers":["l"]}]`, `{"rootfs":{"diff_ids":["`+blob.Digest([]byte("layer"))+`"]}}`)
	f.Add("manifest.json", `[{"Config":"c","Layers":["l","l"]}]`, `{}`)
	f.Add("manifest.json", `[{"Config":"c"}]`, `{"rootfs":{"diff_ids":["`+blob.Digest(nil)+`"]}}`)
	f.Add("manifest.json", `[{"Config":"loop"}]`, `null`)
	f.Add("./index.json", `{"manifests":[{"digest":"../c"}]}`, `{}`)
	f.Fuzz(func(t *testing.T, name, contents, config string) {
		var file bytes.Buffer
		w := tar.NewWriter(&file)
		for _, entry := range [][2]string{{name, contents}, {"c", config}, {"l", "layer"}} {
			if w.WriteHeader(&tar.Header{Name: entry[0], Size: int64(len(entry[1]))}) == nil {
				_, _ = w.Write([]byte(entry[1]))
			}
		}
		_ = errors.Join(w.WriteHeader(&tar.Header{Name: "loop", Typeflag: tar.TypeSymlink, Linkname: "loop"}), w.Close())
		if s, err := readArchive(bytes.NewReader(file.Bytes())); err == nil && name == "manifest.json" {
			if doc, err := s.blob.document(s.digest); blob.Digest(doc) != s.digest {
				t.Errorf("the manifest of %s is %s: %v", s.digest, doc, err)
			}
		}
	})
}
