package images

import (
	"maps"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// ray has the user and the working directory of the official image, and Debian's Python in place of Anaconda's.
func ray(version string) recipe {
	links := maps.Clone(mergedLinks)
	links["usr/bin/python"], links["usr/bin/python3"] = "python3.11", "python3.11"
	return recipe{
		tags:     []string{"rayproject/ray:" + version + "-py311"},
		packages: []string{"bash", "busybox-static", "libc6", "libstdc++6", "python3.11", "zlib1g"},
		programs: slices.Concat([]string{"usr/bin/bash", "usr/bin/busybox"}, python),
		without:  []string{"usr/lib/python3.11/idlelib", "usr/lib/python3.11/lib2to3", "usr/lib/python3.11/test"},
		// Wheels are linked to these.
		libraries: []string{"libdl.so.2", "libpthread.so.0", "librt.so.1", "libstdc++.so.6", "libutil.so.1"},
		wheels:    []wheels{{"usr/local/lib/python3.11/dist-packages", []string{"ray[default]==" + version}}},
		applets:   "usr/bin", links: links,
		files: append(skeleton("ray:x:1000:100::/home/ray:/bin/bash\n", "users:x:100:\n"),
			dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0), dir("home", 0o755, 0), dir("home/ray", 0o755, 1000),
			script("usr/local/bin/ray", "#!/usr/bin/python3\nimport sys\nfrom ray.scripts.scripts import main\nsys.exit(main())\n")),
		config: v1.Config{
			User: "1000", WorkingDir: "/home/ray", Cmd: []string{"/bin/bash"},
			// The wheels are not compiled, and the user cannot write beside them.
			Env: []string{path, "HOME=/home/ray", "PYTHONPYCACHEPREFIX=/tmp/pycache"},
		},
	}
}
