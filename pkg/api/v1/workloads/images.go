package workloads

import (
	"fmt"
	"iter"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/english"
	"github.com/dcos-go/dcos/pkg/problem"
	"github.com/dcos-go/dcos/pkg/state"
)

func (s *server) imageRoutes(rt *endpoint.Router) {
	rt.Get("images", "/apps", s.images, endpoint.Lists[client.Image]("List the images that the cluster keeps"))
	rt.Delete("images/{name...}", "/apps", s.removeImage, endpoint.Does("Remove a tag, or an image by its digest", nil,
		endpoint.FlagParam("force", "Remove it even if a definition or a kept version needs it.")))
}

func (s *server) images(w http.ResponseWriter, r *http.Request) error {
	var uses state.ImageUses
	all := func(v state.View) iter.Seq[*dcos.StoredImage] {
		uses = v.ImageUses()
		return slices.Values(slices.DeleteFunc(slices.Collect(v.Images()), func(i *dcos.StoredImage) bool { return len(i.Tags) == 0 && uses.IndexOf(i) != nil }))
	}
	row := func(v state.View, i *dcos.StoredImage) client.Image {
		out := client.Image{
			Repository: i.Repository, Digest: i.Digest, Tags: append([]string{}, i.Tags...), Bytes: i.Bytes,
			PushedAt: i.PushedAt.String(), PushedBy: i.By, Users: []string{}, Incomplete: incomplete(v, i),
		}
		for _, id := range uses.Users(i) {
			if v.Sees(id) {
				out.Users = append(out.Users, string(id))
			}
		}
		if at := uses.Expiry(i); at != 0 {
			out.KeptUntil = at.String()
		}
		return out
	}
	return endpoint.Page(s.Server, w, r, all, func(i *dcos.StoredImage) string { return i.Name().String() }, row, map[string]api.Column[client.Image]{
		"repository": endpoint.Text(func(i client.Image) string { return i.Repository }),
		"pushedAt":   endpoint.Text(func(i client.Image) string { return i.PushedAt }),
		"bytes":      endpoint.Number(func(i client.Image) float64 { return float64(i.Bytes) }),
	})
}

func incomplete(v state.View, i *dcos.StoredImage) bool {
	copies, _ := v.ImageCopies()
	return copies.Lacks(i) || slices.ContainsFunc(i.Children, func(digest string) bool {
		child, ok := v.Image(dcos.ImageName{Repository: i.Repository, Digest: digest})
		return ok && copies.Lacks(child) // a bundle leaves platforms out
	})
}

func (s *server) removeImage(w http.ResponseWriter, r *http.Request) error {
	force, err := api.Flag(r.URL.Query(), "force", false)
	if err != nil {
		return err
	}
	name, _ := dcos.OwnImage(r.PathValue("name"))
	if err := name.Check(); err != nil {
		return err
	}
	would := fmt.Sprintf("remove the tag %s; its image stays for a day, and for as long as something needs it", name)
	if name.Digest != "" {
		would = fmt.Sprintf("remove %s with all its tags; only a new push brings it back", name)
	}
	return s.Change(w, r, state.RemoveImage{Name: name, Force: force}, would)
}

// ImageAttention returns the problems of the cluster's own images.
func ImageAttention(v state.View, _ dcos.Time) []client.Attention {
	row := client.Attention{Severity: "warn", Kind: problem.Images, Of: "cluster", IDs: []string{}, Command: "dcos image list"}
	switch copies, _ := v.ImageCopies(); {
	case len(copies.Missing) > 0:
		row.Severity, row.Title = "bad", "Some images are incomplete"
		row.Cause, row.Act = "No machine in reach has all their layers.", "Bring back the machines that had them, or push or remove these images."
	case copies.Problem != "":
		row.Title, row.Cause, row.Act = "Images may have only one copy", "Copying them fails: "+english.OneLine(copies.Problem)+".", "Fix the cause. They are copied automatically."
	default:
		return nil
	}
	return []client.Attention{row}
}

// ImageMetrics adds the metrics of the cluster's own images.
func ImageMetrics(x *endpoint.Exposition, v state.View) {
	copies, _ := v.ImageCopies()
	x.Add("dcos_images", "Images that the cluster keeps.", float64(len(slices.Collect(v.Images()))), "")
	x.Add("dcos_image_blobs_missing", "Blobs of these images that no machine in reach has.", float64(len(copies.Missing)), "")
}
