package images

import (
	"runtime"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// triplet is the name of the directory with this architecture's libraries.
var triplet = map[string]string{"amd64": "x86_64-linux-gnu", "arm64": "aarch64-linux-gnu"}[runtime.GOARCH]

// rails has Ruby, Rails, Puma and PostgreSQL's driver, and no application.
var rails = recipe{
	tags:     []string{"rails:6.1"},
	packages: []string{"ruby-railties", "ruby-actionpack", "ruby-activerecord", "ruby-pg", "puma", "tzdata", "busybox-static"},
	programs: []string{
		"usr/bin/ruby", "usr/bin/puma", "usr/bin/busybox", "usr/lib/ruby/", "usr/lib/" + triplet + "/ruby/", "usr/lib/" + triplet + "/rubygems-integration/",
		"usr/share/rubygems-integration/", "usr/share/zoneinfo/",
	},
	without: []string{"usr/lib/ruby/3.1.0/rdoc/generator", "usr/share/zoneinfo/localtime", "usr/share/zoneinfo/posix", "usr/share/zoneinfo/right"},
	applets: "usr/bin", links: mergedLinks,
	files:  append(skeleton("", ""), dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0)),
	config: v1.Config{Cmd: []string{"sh"}, Env: []string{path}},
}
