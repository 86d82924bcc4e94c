package gateway

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/dcos-go/dcos/pkg/api"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// maxUsage bounds an agent's list of what its tasks use.
const maxUsage = 16 << 20

// usage answers with what the tasks of a node use, as far as the user may see them.
func (g *Gateway) usage(w http.ResponseWriter, r *http.Request) error {
	if api.MayReach(r, "/") == nil {
		return g.Pass(w, r)
	}
	node := dcos.NodeID(r.PathValue("node"))
	ask, err := http.NewRequestWithContext(r.Context(), http.MethodGet, r.URL.EscapedPath(), http.NoBody)
	if err != nil {
		return err
	}
	res, err := g.Ask(node, ask)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	var all client.NodeTaskUsage
	if res.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(res.Body, maxUsage)).Decode(&all) != nil {
		return fmt.Errorf("%w: node %s does not tell what its tasks use (%s)", dcos.ErrUnavailable, node, res.Status)
	}
	all.Tasks = slices.DeleteFunc(all.Tasks, func(k client.TaskNow) bool { return api.MayReachTask(r, readApps, dcos.TaskID(k.Task)) != nil })
	api.WriteJSON(w, http.StatusOK, all)
	return nil
}
