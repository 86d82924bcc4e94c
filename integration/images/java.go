package images

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/dcos-go/dcos/integration/hosts/cache"
)

// javaHome is where the official images have their Java runtime.
const javaHome = "opt/java/openjdk"

// javaModules are the modules of the runtime. Without jdk.naming.rmi, nodetool
// finds no JMX; without jdk.incubator.vector, Spark's executors do not start.
const javaModules = "java.se,jdk.attach,jdk.crypto.ec,jdk.httpserver,jdk.incubator.vector,jdk.jcmd,jdk.jfr,jdk.management," +
	"jdk.management.agent,jdk.naming.dns,jdk.naming.rmi,jdk.net,jdk.nio.mapmode,jdk.security.auth,jdk.security.jgss,jdk.unsupported,jdk.zipfs"

// javaOptions are built into the runtime. Dozens of short-lived servers share a few cores in
// tests, where the optimizing compiler costs more than it saves.
const javaOptions = "-XX:TieredStopAtLevel=1"

// jars are Java libraries in a directory of an image.
type jars struct {
	dir string
	// artifacts are Maven coordinates, group:artifact:version. Their dependencies
	// at run time are included.
	artifacts []string
}

// onJava completes the recipe of an image with software for Java 17. These images
// share the layers with the runtime and the programs.
func onJava(r recipe) recipe {
	r.java = true
	r.packages = []string{"busybox-static", "libc6", "libstdc++6", "python3.11", "zlib1g"}
	r.programs = append([]string{"usr/bin/busybox"}, python...)
	r.without = []string{"usr/lib/python3.11/idlelib", "usr/lib/python3.11/lib2to3", "usr/lib/python3.11/test"}
	// Libraries in jars are linked to those that libc has absorbed.
	r.libraries = []string{"libdl.so.2", "libpthread.so.0", "librt.so.1", "libstdc++.so.6", "libz.so.1"}
	r.applets, r.links = "usr/bin", maps.Clone(mergedLinks)
	r.links["usr/bin/python3"] = "python3.11"
	r.files = append(r.files, dir("usr/bin", 0o755, 0), dir("usr/sbin", 0o755, 0))
	r.config.Env = append([]string{path + ":/" + javaHome + "/bin" + r.path, "JAVA_HOME=/" + javaHome, "LANG=C.UTF-8"}, r.config.Env...)
	return r
}

// javaLayer returns the layer with the Java runtime. It adds the libraries that
// the runtime is linked to to product.
func (r recipe) javaLayer(ctx context.Context, from, product tree) (tree, error) {
	jre, err := runtimeTree(ctx)
	if err != nil {
		return nil, err
	}
	var wanted []string
	for _, file := range []string{"bin/java", "lib/server/libjvm.so"} {
		names, err := libraries(jre[filepath.Join(javaHome, file)].data)
		if err != nil {
			return nil, err
		}
		wanted = append(wanted, names...)
	}
	for _, name := range wanted {
		if _, ok := jre[filepath.Join(javaHome, "lib", name)]; ok {
			continue
		}
		file, err := from.find(name)
		if err == nil {
			err = from.want(product, file)
		}
		if err != nil {
			return nil, fmt.Errorf("java needs %s: %w", name, err)
		}
	}
	return jre, nil
}

// runtimeTree returns a Java runtime, cut from the machine's JDK 17.
func runtimeTree(ctx context.Context) (tree, error) {
	home := "/usr/lib/jvm/java-17-openjdk-" + runtime.GOARCH
	if _, err := os.Stat(home + "/jmods"); err != nil {
		// Need looks for a program on the PATH, which may be of another JDK.
		if err := cache.Need(ctx, cache.Tool{Program: home + "/bin/jlink", Package: "openjdk-17-jdk-headless"}); err != nil {
			return nil, err
		}
	}
	release, err := os.ReadFile(home + "/release")
	if err != nil {
		return nil, err
	}
	jre, err := cache.Build(ctx, "jre/"+hash(string(release), javaModules, javaOptions), func(ctx context.Context, dir string) error {
		err := cache.Run(exec.CommandContext(ctx, home+"/bin/jlink", "--add-modules", javaModules, "--strip-debug",
			"--no-header-files", "--no-man-pages", "--add-options="+javaOptions, "--output", filepath.Join(dir, "jre")))
		if err != nil {
			return err
		}
		return cache.Run(exec.CommandContext(ctx, filepath.Join(dir, "jre/bin/java"), "-Xshare:dump")) // shortens every start
	})
	if err != nil {
		return nil, err
	}
	return readTree(filepath.Join(jre, "jre"), javaHome)
}

// tree returns the libraries, which come from a Maven repository.
func (j jars) tree(ctx context.Context) (tree, error) {
	if err := cache.Need(ctx, cache.Tool{Program: "mvn", Package: "maven"}); err != nil {
		return nil, err
	}
	from, err := cache.Build(ctx, "jars/"+hash(j.artifacts...), func(ctx context.Context, dir string) error {
		return resolve(ctx, dir, j.artifacts)
	})
	if err != nil {
		return nil, err
	}
	return readTree(from, j.dir)
}

// resolve downloads artifacts and what they need at run time to dir.
func resolve(ctx context.Context, dir string, artifacts []string) error {
	root, err := cache.Dir()
	if err != nil {
		return err
	}
	// Two processes of Maven must not write to one local repository.
	unlock, err := cache.Lock(ctx, filepath.Join(root, "maven.lock"))
	if err != nil {
		return err
	}
	defer unlock()
	var pom strings.Builder
	pom.WriteString("<project><modelVersion>4.0.0</modelVersion><groupId>x</groupId><artifactId>x</artifactId><version>1</version><dependencies>")
	for _, a := range artifacts {
		c := strings.Split(a, ":")
		if len(c) != 3 {
			return fmt.Errorf("%q is not group:artifact:version", a)
		}
		fmt.Fprintf(&pom, "<dependency><groupId>%s</groupId><artifactId>%s</artifactId><version>%s</version></dependency>", c[0], c[1], c[2])
	}
	pom.WriteString("</dependencies></project>")
	work, err := os.MkdirTemp("", "maven")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	file := filepath.Join(work, "pom.xml")
	if err := os.WriteFile(file, []byte(pom.String()), 0o644); err != nil {
		return err
	}
	return cache.Run(exec.CommandContext(ctx, "mvn", "-q", "-B", "-Dstyle.color=never", "-f", file,
		"dependency:copy-dependencies", "-DincludeScope=runtime", "-DoutputDirectory="+dir))
}

// readTree returns the files below dir as files below the directory to of an
// image.
func readTree(dir, to string) (tree, error) {
	out := tree{}
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		rel, err := filepath.Rel(dir, name)
		if err != nil {
			return err
		}
		e := entry{mode: 0o644}
		if d.Type()&fs.ModeSymlink != 0 {
			e.mode = 0o777
			e.link, err = os.Readlink(name)
		} else {
			var info fs.FileInfo
			if info, err = d.Info(); err == nil && info.Mode()&0o111 != 0 {
				e.mode = 0o755
			}
			if err == nil {
				e.data, err = os.ReadFile(name)
			}
		}
		out[filepath.Join(to, rel)] = e
		return err
	})
	if err == nil && len(out) == 0 {
		err = errors.New("no files in " + dir)
	}
	return out, err
}
