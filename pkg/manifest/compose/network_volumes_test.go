package compose

import "testing"

func TestVolumesWithDriversAreNetworkVolumes(t *testing.T) {
	t.Parallel()
	l := mustLoad(t, oneFile(`services:
  web: {image: a, volumes: ["files:/files:ro"]}
  worker: {image: a, volumes: ["files:/files"]}
  db: {image: a, volumes: [{type: volume, source: rows, target: /rows, volume: {subpath: one}}]}
volumes:
  files: {driver_opts: {type: nfs, o: "addr=10.0.0.5,nolock,rw", device: ":/export/shop/"}}
  rows: {driver: pxd, driver_opts: {repl: 2}, x-dcos: {size: 1500m}}
`))
	l.has(t, "/shop/web", "container/volumes",
		`[{"containerPath":"/files","external":{"name":"10.0.0.5/export/shop","options":{"dvdi/driver":"nfs"},"provider":"dvdi","shared":true},"mode":"RO"}]`)
	l.has(t, "/shop/db", "container/volumes",
		`[{"containerPath":".mounts/1","external":{"name":"shop_rows","options":{"dvdi/driver":"pxd","dvdi/repl":"2"},"provider":"dvdi","shared":false,"size":2},"mode":"RW"},`+
			`{"containerPath":"/rows","hostPath":".mounts/1/one","mode":"RW"}]`)
	l.says(t, "decides about nolock")
}
