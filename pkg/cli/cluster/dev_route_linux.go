//go:build cgo

package cluster

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path"
	"time"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
	"github.com/dcos-go/dcos/pkg/client"
	"github.com/dcos-go/dcos/pkg/sleep"
)

// routePatience is how long the welcome waits for the edge.
const routePatience = 5 * time.Second

// showRoute gives an app the route NAME.localhost, and tells the user where it answers. Its
// tasks keep running.
func showRoute(ctx context.Context, e *cmdline.Env, api *client.Client, app client.Service) {
	if app.Pod || app.Kind != "" {
		return
	}
	host, mine := path.Base(app.ID)+".localhost", client.Query{Filter: "app=" + app.ID}
	routes, err := api.AppRoutes(ctx, mine)
	if err == nil && len(routes.Items) == 0 {
		if _, err = api.PatchApp(ctx, app.ID, fmt.Appendf(nil, `{"routes":[{"host":%q}]}`, host), client.Write{}); err == nil {
			routes, err = api.AppRoutes(ctx, mine)
		}
	}
	if err != nil && ctx.Err() == nil {
		fmt.Fprintf(e.Err, "%s has no route: %v\n", app.ID, err)
	}
	for _, r := range routes.Items {
		switch at, err := url.Parse(r.URL); {
		case err != nil || r.Host != host || at.Scheme != "http":
		case waitRouted(ctx, at):
			fmt.Fprintf(e.Out, "Through the edge, %s answers at %s\n", path.Base(app.ID), at)
		default:
			fmt.Fprintf(e.Out, "The edge does not answer yet: %s why %s\n", programName(), at)
		}
	}
}

// waitRouted waits until the edge on loopback passes a request on.
func waitRouted(ctx context.Context, at *url.URL) bool {
	ctx, cancel := context.WithTimeout(ctx, routePatience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodHead, "http://"+net.JoinHostPort("127.0.0.1", at.Port()), http.NoBody)
	if err != nil {
		return false
	}
	for r.Host = at.Host; ; {
		if res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(r); err == nil {
			if _ = res.Body.Close(); res.Header.Get("Dcos-Edge-Error") == "" { // there is no body
				return true
			}
		}
		if !sleep.For(ctx, 20*time.Millisecond) {
			return false
		}
	}
}
