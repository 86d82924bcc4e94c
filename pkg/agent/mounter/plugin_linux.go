package mounter

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"strconv"

	"github.com/dcos-go/dcos/pkg/agent/daemon"
	"github.com/dcos-go/dcos/pkg/dcos"
)

// plugin is a Docker volume plug-in. It is never asked to remove a volume.
type plugin struct {
	socket string
	caller dcos.NodeID
}

const pluginType, maxAnswer = "application/vnd.docker.plugins.v1+json", 1 << 20

var errRefused = errors.New("the plug-in says")

type pluginRequest struct {
	Name string            `json:",omitempty"`
	ID   dcos.NodeID       `json:",omitempty"`
	Opts map[string]string `json:",omitzero"`
}

func (p plugin) mount(ctx context.Context, n *dcos.NetworkVolume) (string, error) {
	if _, err := p.call(ctx, "Plugin.Activate", pluginRequest{}); err != nil {
		return "", err
	}
	_, err := p.call(ctx, "VolumeDriver.Get", pluginRequest{Name: n.Name})
	if errors.Is(err, errRefused) { // the protocol has no special answer for a missing volume
		options := map[string]string{}
		if maps.Copy(options, n.Options); n.GiB > 0 {
			options["size"] = strconv.FormatInt(n.GiB, 10)
		}
		_, err = p.call(ctx, "VolumeDriver.Create", pluginRequest{Name: n.Name, Opts: options})
	}
	if err != nil {
		return "", err
	}
	dir, err := p.call(ctx, "VolumeDriver.Mount", pluginRequest{Name: n.Name, ID: p.caller})
	if err != nil {
		return "", err
	}
	found, err := filepath.EvalSymlinks(dir)
	if err != nil || !filepath.IsAbs(dir) || found == "/" {
		return "", fmt.Errorf("%w: the plug-in names %.200q, which is no volume on this machine: run it on the machine itself, not in a container", dcos.ErrUnavailable, dir)
	}
	return found, nil
}

func (p plugin) unmount(ctx context.Context, n *dcos.NetworkVolume) error {
	_, err := p.call(ctx, "VolumeDriver.Unmount", pluginRequest{Name: n.Name, ID: p.caller})
	return err
}

// call returns the mount point in the answer to a request, if it has one.
func (p plugin) call(ctx context.Context, method string, r pluginRequest) (string, error) {
	body, _ := json.Marshal(r) // it has only plain fields
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://plugin/"+method, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	req.Header = http.Header{"Accept": {pluginType}, "Content-Type": {pluginType}}
	t := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) { return daemon.Dial(ctx, p.socket) }}
	res, err := t.RoundTrip(req)
	if err != nil {
		return "", fmt.Errorf("%s at %s: %w: check that the plug-in runs", method, p.socket, err)
	}
	defer res.Body.Close()
	dir, err := readAnswer(res.StatusCode, res.Body)
	if err != nil {
		return "", fmt.Errorf("%s: %w", method, err)
	}
	return dir, nil
}

func readAnswer(status int, body io.Reader) (string, error) {
	text, err := io.ReadAll(io.LimitReader(body, maxAnswer))
	if err != nil {
		return "", err
	}
	var a struct{ Mountpoint, Err string }
	if json.Unmarshal(text, &a) != nil || a.Err != "" || status != http.StatusOK {
		return "", fmt.Errorf("%w: %s", errRefused, oneLine(cmp.Or(a.Err, fmt.Sprint(status, " ", string(text)))))
	}
	return a.Mountpoint, nil
}
