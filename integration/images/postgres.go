package images

import (
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// keptPostgres returns the image of the package postgres: that of version 15 with more programs,
// and with the directories that the official one has from version 18 on.
func keptPostgres() recipe {
	r := services[slices.IndexFunc(services, func(r recipe) bool { return r.tags[0] == "postgres:15" })]
	r.tags = []string{"postgres:18-trixie"}
	r.programs = append(slices.Clone(r.programs), postgresBin+"pg_rewind", postgresBin+"pgbench", postgresBin+"pg_config", postgresBin+"pg_resetwal")
	r.config = v1.Config{
		Entrypoint: r.config.Entrypoint, Cmd: r.config.Cmd, ExposedPorts: r.config.ExposedPorts, StopSignal: "SIGINT",
		Env:     []string{path + ":/" + postgresBin, "PGDATA=/var/lib/postgresql/18/docker"},
		Volumes: map[string]struct{}{"/var/lib/postgresql": {}},
	}
	return r
}

// pgbouncer has another id for its user postgres than the server's image, as those on Alpine do.
var pgbouncer = recipe{
	tags:     []string{"pgbouncer:1.18"},
	packages: []string{"pgbouncer", "busybox-static"},
	programs: []string{"usr/sbin/pgbouncer", "usr/bin/busybox"},
	applets:  "usr/bin", links: mergedLinks,
	files:  append(skeleton("postgres:x:70:70::/:/bin/sh\n", "postgres:x:70:\n"), dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0)),
	config: v1.Config{Cmd: []string{"pgbouncer"}, Env: []string{path}},
}
