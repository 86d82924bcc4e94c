// Package data serves volumes, their moves, backups and restores.
package data

import (
	"github.com/dcos-go/dcos/pkg/api/v1/endpoint"
	"github.com/dcos-go/dcos/pkg/client"
)

type server struct{ *endpoint.Server }

// Routes adds a master's routes.
func Routes(rt *endpoint.Router, shared *endpoint.Server) {
	s := &server{Server: shared}
	s.addBackups(rt)
	s.addClusterBackups(rt)
	rt.Get("volumes", "/apps", s.volumes, endpoint.Lists[client.Volume]("List the persistent volumes"))
	rt.Delete("volumes/{id}", "/apps", s.destroyVolume, endpoint.Does("Destroy a volume and its data", nil,
		endpoint.FlagParam("gone", "The volume's node is lost and stays off: remove the volume from the list at once.")))
	rt.Post("volumes/{id}/move", "/apps", s.moveVolume, endpoint.Creates[client.VolumeTarget, client.VolumeMove]("Begin to move a volume and its instance to another node"))
	rt.Delete("volumes/{id}/move", "/apps", s.cancelVolumeMove, endpoint.Does("Cancel the move of a volume", nil,
		endpoint.FlagParam("force", "Delete the copy even if it may have the only or newest data.")))
	rt.Get("volume-moves", "/apps", s.volumeMoves, endpoint.Lists[client.VolumeMove]("List the moves of volumes"))
	rt.Get("network-volumes", "/apps", s.networkVolumes, endpoint.Lists[client.NetworkVolume]("List the network volumes of apps and pods"))
	rt.Get("disks", "/nodes", s.disks, endpoint.Lists[client.Disk]("List the extra disks of agents"))
}
