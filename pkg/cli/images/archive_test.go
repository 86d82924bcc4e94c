package images

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/blob"
)

// The archives have the forms that Docker's two stores write.
func TestShipASavedImageKeepsThePlatformsThatDockerHas(t *testing.T) {
	const oci = "application/vnd.oci.image."
	files := map[string]string{}
	fileOf := func(text string) string { return blobFile(blob.Digest([]byte(text))) }
	put := func(kind, text string) string {
		files[fileOf(text)] = text
		return fmt.Sprintf(`{"mediaType":%q,"size":%d,"digest":%q}`, oci+kind, len(text), blob.Digest([]byte(text)))
	}
	list := func(all ...string) string { return `{"schemaVersion":2,"manifests":[` + strings.Join(all, ",") + `]}` }
	config := `{"rootfs":{"diff_ids":["` + blob.Digest([]byte("plain")) + `"]}}`
	image := func(kind, layer string) string {
		return put("manifest.v1+json", `{"schemaVersion":2,"config":`+put("config.v1+json", config)+`,"layers":[`+put("layer.v1."+kind, layer)+`]}`)
	}
	arm, amd, absent := image("tar+gzip", "arm"), image("tar+zstd", "amd"), image("tar+gzip", "absent")
	delete(files, fileOf("absent"))
	files["manifest.json"] = fmt.Sprintf(`[{"Config":%q,"Layers":[%q]}]`, fileOf(config), fileOf("plain"))
	for index, want := range map[string]string{
		list(put("index.v1+json", list(arm, amd))):                          list(arm, amd),
		list(put("index.v1+json", list(arm, absent, amd))):                  list(arm, amd),
		list(amd, `{"annotations":{"io.containerd.manifest.subject":"x"}}`): "tar+zstd",
		list(image("tar", "plain")):                                         "tar.gzip",
	} {
		var file bytes.Buffer
		w := tar.NewWriter(&file)
		files["index.json"] = index
		for name, text := range files {
			_ = w.WriteHeader(&tar.Header{Name: name, Size: int64(len(text))})
			_, _ = w.Write([]byte(text))
		}
		_ = w.Close()
		s, err := readArchive(bytes.NewReader(file.Bytes()))
		if err != nil {
			t.Fatal(err)
		}
		if doc, err := s.blob.document(s.digest); blob.Digest(doc) != s.digest || !strings.Contains(string(doc), want) {
			t.Errorf("got %s, %v, expected %s", doc, err, want)
		}
	}
}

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
