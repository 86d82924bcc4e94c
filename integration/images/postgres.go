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
	r.programs = append(slices.Clone(r.programs), postgresBin+"pg_rewind", postgresBin+"pgbench")
	r.config = v1.Config{
		Entrypoint: r.config.Entrypoint, Cmd: r.config.Cmd, ExposedPorts: r.config.ExposedPorts, StopSignal: "SIGINT",
		Env:     []string{path + ":/" + postgresBin, "PGDATA=/var/lib/postgresql/18/docker"},
		Volumes: map[string]struct{}{"/var/lib/postgresql": {}},
	}
	return r
}
