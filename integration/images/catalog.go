package images

import (
	"archive/tar"
	"maps"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// recipe describes how to build an image.
type recipe struct {
	tags     []string // the first one names the image in the cache
	packages []string // Debian packages that contain the programs
	programs []string // files to copy from the packages, with their libraries; a trailing slash means the whole directory
	without  []string // files and directories to leave out of these
	links    map[string]string
	files    []file
	applets  string // directory for links to busybox, one for each of its programs
	config   v1.Config

	java      bool     // with a Java runtime
	libraries []string // names of libraries to copy from the packages
	jars      []jars
	wheels    []wheels
	sources   []source
	modules   []module
	path      string // more directories for the PATH of software on Java
}

type file struct {
	name string
	mode int64
	uid  int
	kind byte // tar's type
	text string
}

func dir(name string, mode int64, uid int) file {
	return file{name: name, mode: mode, uid: uid, kind: tar.TypeDir}
}

func text(name, content string) file {
	return file{name: name, mode: 0o644, kind: tar.TypeReg, text: content}
}

func script(name, content string) file {
	return file{name: name, mode: 0o755, kind: tar.TypeReg, text: content}
}

const path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// skeleton returns the files of every image: mount points for the runtime and
// the basic files in /etc.
func skeleton(users, groups string) []file {
	return []file{
		dir("dev", 0o755, 0), dir("etc", 0o755, 0), dir("proc", 0o755, 0), dir("root", 0o700, 0), dir("run", 0o755, 0),
		dir("sys", 0o755, 0), dir("tmp", 0o1777, 0), dir("usr", 0o755, 0), dir("var", 0o755, 0), dir("var/tmp", 0o1777, 0),
		text("etc/passwd", "root:x:0:0:root:/root:/bin/sh\n"+users+"nobody:x:65534:65534:nobody:/nonexistent:/bin/false\n"),
		text("etc/group", "root:x:0:\n"+groups+"nogroup:x:65534:\n"),
		text("etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n"),
		text("etc/hosts", "127.0.0.1 localhost\n"),
	}
}

// javaStandIn answers the checks of Spark's master and workers, and runs programs with a shell.
const javaStandIn = `#!/bin/sh
for word; do
	case $before in --port | --webui-port) port=${port:-$word} ;; esac
	case $word in *.sh) exec sh "$word" ;; esac
	before=$word
done
mkdir -p /tmp/www/json && echo {} >/tmp/www/json/index.html
exec httpd -f -p "0.0.0.0:$port" -h /tmp/www
`

var catalog = []recipe{
	{
		tags:     []string{"spark-stand-in:1"},
		packages: []string{"busybox-static"},
		programs: []string{"bin/busybox"},
		applets:  "bin",
		files:    append(skeleton("", ""), dir("bin", 0o755, 0), script("bin/java", javaStandIn)),
		config:   v1.Config{Env: []string{path}},
	},
	{
		tags:     []string{"busybox:1", "busybox:latest"},
		packages: []string{"busybox-static"},
		programs: []string{"bin/busybox"},
		applets:  "bin",
		links:    map[string]string{"usr/bin/env": "../../bin/env"},
		files:    append(skeleton("", ""), dir("home", 0o755, 0), dir("bin", 0o755, 0), dir("usr/bin", 0o755, 0)),
		config:   v1.Config{Cmd: []string{"sh"}, Env: []string{path}},
	},
	{
		tags:     []string{"sqlite:3"},
		packages: []string{"sqlite3", "busybox-static"},
		programs: []string{"usr/bin/sqlite3", "usr/bin/busybox"},
		applets:  "usr/bin",
		links:    map[string]string{"bin": "usr/bin", "lib": "usr/lib", "lib64": "usr/lib64"},
		files:    append(skeleton("", ""), dir("usr/bin", 0o755, 0)),
		config:   v1.Config{Env: []string{path}},
	},
	{
		tags:     []string{"redis:7", "redis:7.0", "redis:7.2", "redis:latest"},
		packages: []string{"redis-server", "redis-tools", "busybox-static", "util-linux"},
		programs: []string{
			"usr/bin/redis-server", "usr/bin/redis-cli", "usr/bin/redis-benchmark", "usr/bin/redis-check-rdb",
			"usr/bin/redis-check-aof", "usr/bin/busybox", "usr/bin/setpriv",
		},
		applets: "usr/bin",
		links: map[string]string{
			"bin": "usr/bin", "sbin": "usr/sbin", "lib": "usr/lib", "lib64": "usr/lib64",
			"usr/local/bin/redis-server":    "../../bin/redis-server",
			"usr/local/bin/redis-cli":       "../../bin/redis-cli",
			"usr/local/bin/redis-benchmark": "../../bin/redis-benchmark",
			"usr/local/bin/redis-check-rdb": "../../bin/redis-check-rdb",
			"usr/local/bin/redis-check-aof": "../../bin/redis-check-aof",
			"usr/local/bin/redis-sentinel":  "../../bin/redis-server",
		},
		files: append(skeleton("redis:x:999:999::/home/redis:/bin/sh\n", "redis:x:999:\n"),
			dir("data", 0o755, 999), dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0), dir("usr/local", 0o755, 0),
			dir("usr/local/bin", 0o755, 0), script("usr/local/bin/docker-entrypoint.sh", redisEntrypoint)),
		config: v1.Config{
			Entrypoint:   []string{"docker-entrypoint.sh"},
			Cmd:          []string{"redis-server"},
			Env:          []string{path},
			WorkingDir:   "/data",
			Volumes:      map[string]struct{}{"/data": {}},
			ExposedPorts: map[string]struct{}{"6379/tcp": {}},
		},
	},
}

// mergedLinks are the links of Debian's merged /usr.
var mergedLinks = map[string]string{"bin": "usr/bin", "sbin": "usr/sbin", "lib": "usr/lib", "lib64": "usr/lib64"}

const postgresBin = "usr/lib/postgresql/15/bin/"

// services are the images of the bundled packages other than redis, and of the
// clients that their tests use. Most have no entry point, since the packages
// specify the commands.
var services = []recipe{
	{
		tags:     []string{"postgres:15", "postgres:latest"},
		packages: []string{"postgresql-15", "postgresql-client-15", "tzdata", "busybox-static", "util-linux"},
		programs: []string{
			postgresBin + "postgres", postgresBin + "initdb", postgresBin + "pg_ctl", postgresBin + "pg_controldata", postgresBin + "psql",
			postgresBin + "pg_isready", postgresBin + "pg_dump", postgresBin + "pg_restore", postgresBin + "pg_basebackup",
			"usr/lib/postgresql/15/lib/", "usr/share/postgresql/15/", "usr/share/zoneinfo/", "usr/bin/busybox", "usr/bin/setpriv",
		},
		without: []string{"usr/lib/postgresql/15/lib/bitcode", "usr/lib/postgresql/15/lib/llvmjit.so", "usr/lib/postgresql/15/lib/llvmjit_types.bc", "usr/share/postgresql/15/man", "usr/share/zoneinfo/localtime", "usr/share/zoneinfo/posix", "usr/share/zoneinfo/right"},
		applets: "usr/bin", links: mergedLinks,
		files: append(skeleton("postgres:x:999:999::/var/lib/postgresql:/bin/sh\n", "postgres:x:999:\n"),
			dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0), dir("var/lib", 0o755, 0), dir("var/lib/postgresql", 0o755, 999), dir("var/lib/postgresql/data", 0o1777, 999),
			script("usr/local/bin/docker-entrypoint.sh", postgresEntrypoint)),
		config: v1.Config{
			Entrypoint: []string{"docker-entrypoint.sh"}, Cmd: []string{"postgres"}, Env: []string{path + ":/usr/lib/postgresql/15/bin", "PG_MAJOR=15", "PGDATA=/var/lib/postgresql/data"},
			Volumes: map[string]struct{}{"/var/lib/postgresql/data": {}}, ExposedPorts: map[string]struct{}{"5432/tcp": {}}, StopSignal: "SIGINT",
		},
	},
	{
		tags:     []string{"nginx:1.22", "nginx:1.30", "nginx:latest"},
		packages: []string{"nginx", "busybox-static"},
		programs: []string{"usr/sbin/nginx", "etc/nginx/mime.types", "usr/bin/busybox"},
		applets:  "usr/bin", links: mergedLinks,
		files: append(skeleton("nginx:x:101:101::/nonexistent:/bin/false\n", "nginx:x:101:\n"),
			dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0), dir("etc/nginx", 0o755, 0), dir("var/log", 0o755, 0), dir("var/log/nginx", 0o755, 0),
			dir("var/lib", 0o755, 0), dir("var/lib/nginx", 0o755, 0)),
		config: v1.Config{
			Cmd: []string{"nginx", "-g", "daemon off;"}, Env: []string{path},
			ExposedPorts: map[string]struct{}{"80/tcp": {}}, StopSignal: "SIGQUIT",
		},
	},
	{
		tags:     []string{"memcached:1.6", "memcached:1.6-trixie", "memcached:latest"},
		packages: []string{"memcached", "busybox-static"},
		programs: []string{"usr/bin/memcached", "usr/bin/busybox"},
		applets:  "usr/bin", links: mergedLinks,
		files:  append(skeleton("memcache:x:11211:11211::/nonexistent:/bin/false\n", "memcache:x:11211:\n"), dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0)),
		config: v1.Config{Cmd: []string{"memcached"}, Env: []string{path}, User: "memcache", ExposedPorts: map[string]struct{}{"11211/tcp": {}}},
	},
	{
		tags:     []string{"prom/prometheus:v3.13.3"},
		packages: []string{"prometheus", "busybox-static"},
		programs: []string{"usr/bin/prometheus", "usr/bin/busybox"},
		applets:  "usr/bin", links: mergedLinks,
		files: append(skeleton("", ""), dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0), dir("etc/prometheus", 0o755, 65534), dir("prometheus", 0o775, 65534)),
		config: v1.Config{
			Entrypoint: []string{"/bin/prometheus"}, Env: []string{path}, User: "nobody", WorkingDir: "/prometheus",
			Volumes: map[string]struct{}{"/prometheus": {}},
		},
	},
	{
		tags:     []string{"clients:1"},
		packages: []string{"postgresql-client-15", "libmemcached-tools", "curl", "busybox-static"},
		programs: []string{postgresBin + "psql", "usr/bin/memccp", "usr/bin/memccat", "usr/bin/memcstat", "usr/bin/curl", "usr/bin/busybox"},
		applets:  "usr/bin", links: mergedLinks,
		files:  append(skeleton("", ""), dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0)),
		config: v1.Config{Cmd: []string{"sh"}, Env: []string{path + ":/usr/lib/postgresql/15/bin"}},
	},
}

// redisEntrypoint behaves like the official one: it passes options to
// redis-server, and runs a server that is started as root as user redis.
const redisEntrypoint = `#!/bin/sh
set -e
case "${1:-}" in
-* | *.conf) set -- redis-server "$@" ;;
esac
if [ "$1" = redis-server ] && [ "$(id -u)" = 0 ]; then
	chown -R redis:redis . || true
	exec /usr/bin/setpriv --reuid=redis --regid=redis --clear-groups -- "$0" "$@"
fi
umask 077
exec "$@"
`

// postgresEntrypoint behaves like the official one: at the first start it makes the
// database and its user from the variables, and it runs the server as user postgres.
const postgresEntrypoint = `#!/bin/sh
set -e
[ "$1" = postgres ] || exec "$@"
if [ "$(id -u)" = 0 ]; then
	mkdir -p "$PGDATA"
	chown -R postgres:postgres "$PGDATA"
	chmod 700 "$PGDATA"
	exec /usr/bin/setpriv --reuid=postgres --regid=postgres --clear-groups -- "$0" "$@"
fi
if [ ! -s "$PGDATA/PG_VERSION" ]; then
	user=${POSTGRES_USER:-postgres}
	[ -z "${POSTGRES_PASSWORD_FILE:-}" ] || POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
	echo "${POSTGRES_PASSWORD:?is not set}" | initdb --username="$user" --pwfile=/dev/fd/0 --auth-local=trust --auth-host=scram-sha-256 --encoding=UTF8
	[ "${POSTGRES_DB:-$user}" = postgres ] || echo "CREATE DATABASE \"${POSTGRES_DB:-$user}\"" | postgres --single postgres >/dev/null
	echo 'host all all all scram-sha-256' >>"$PGDATA/pg_hba.conf"
	printf '%s\n' "listen_addresses = '*'" "unix_socket_directories = '/tmp'" >>"$PGDATA/postgresql.conf"
fi
exec "$@"
`

// recipes returns all recipes.
func recipes() []recipe {
	return slices.Concat(catalog, services, onJavaServices, []recipe{rails, buildkit, keptPostgres(), pgbouncer, ray("2.61.0")})
}

// Names returns the sorted references that Get accepts.
func Names() []string {
	all := map[string]bool{}
	for _, r := range recipes() {
		for _, t := range r.tags {
			all[t] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}
