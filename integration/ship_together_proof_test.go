//go:build proof

package integration

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestShipABuilderKeepsNoNodeFromLeaving(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.canBuild(t)
	p := newProject(t, "src", "Dockerfile", siteDockerfile)
	c.in(t, p, "dcos build -t shop/web")
	first := c.hostOfApp(t, "/dcos/buildkit").Name()
	c.in(t, p, "dcos node drain "+first+" --wait; dcos build -t shop/web; dcos node drain --undo "+first)
	c.in(t, p, "dcos node decommission --wait --timeout 1m "+c.hostOfApp(t, "/dcos/buildkit").Name()+"; dcos build -t shop/web")
}

func TestShipBuildsGoOnAfterAPowerCutAndADamagedCache(t *testing.T) {
	c := newClusterOn(t, 1, 1, forgetful)
	c.canBuild(t)
	const start = fromBase + "ARG N=1\nRUN seq $N >/numbers\n"
	p, h := newProject(t, "src", "Dockerfile", start, "next", start+"RUN grep 1000 /numbers"), c.agents[0]
	c.in(t, p, "dcos build -t shop/web; dcos app restart /dcos/buildkit")
	c.in(t, p, "dcos build -t shop/web; dcos build -t shop/web --build-arg N=1000", `numbers\n#\d+ CACHED`)
	const inCache = "cd $(find /var/lib/dcos/agent/volumes -maxdepth 3 -name buildkit); "
	mustRun(t, h, "sh", "-ec", inCache+"sync cache.db") // the kernel may write any file first
	must(t, h.PowerOff())
	must(t, h.Boot(t.Context()))
	next := "build -t shop/web --build-arg N=1000 " + string(p) + " -f " + string(p) + "/next"
	c.says(t, next, "^images.dcos/shop/web")

	mustRun(t, h, "sh", "-ec", inCache+"seq 99999 >x; mv x runc-*/metadata_v2.db; kill -9 $(pidof buildkitd)")
	c.says(t, next, "^images.dcos/shop/web")
}

func TestShipBuildsGoOnAfterAFullVolume(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	c.canBuild(t)
	c.mustDcos(t, "package", "install", "buildkit", "--yes", "--options", c.file(t, `{"service": {"disk": 256}}`))
	p := newProject(t, "src", "Dockerfile", fromBase+"RUN sleep 20", // past the agent's next look at the volume
		"large", fromBase+"RUN --mount=type=cache,target=/c head -c 300000000 /dev/zero >/c/big; sleep 99")
	c.in(t, p, "! dcos build -t shop/web -f large", "Error:.*option disk")
	c.says(t, "why /dcos/buildkit", "volume|disk")
	c.says(t, "build -t shop/web "+string(p), "^images.dcos/shop/web")
}

func TestShipImagesLeaveAMasterRoomForItsState(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 1)
	mustRun(t, c.masters[0], "sh", "-ec", `systemctl stop dcos; cd /var/lib; cp -a dcos was; mount -t tmpfs -o size=1g,mode=755 small dcos; cp -a was/. dcos; systemctl start dcos`)
	must(t, c.waitHealthy(t.Context()))
	c.canBuild(t)
	shop := c.teamMember(t, "shop")
	mustRun(t, c.masters[0], "sh", "-ec", `cd /var/lib/dcos; fallocate -l $(($(df -m --output=avail . | tail -1) - 256 - 128 - 30))M other`)
	p := newProject(t, "src", "Dockerfile", fromBase+"RUN head -c 60000000 /dev/urandom >/big")
	shop.in(t, p, "! dcos build -t shop/web", "Error:.*MiB free")
	shop.mustDcos(t, "apply", shopOf(t, "images.dcos/public/base:1", 1))
	shop.in(t, p.with(t, "Dockerfile", siteDockerfile), "dcos build -t shop/web")
}

func TestShipSharersAndPreviewsOutliveCrashesAndARestore(t *testing.T) {
	parallel(t)
	c := newCluster(t, 1, 2)
	c.canBuild(t)
	p := newProject(t, "notes", "Dockerfile", fromBase+"RUN mkdir -p /data/a/b; cd /data/a/b; touch $(seq 500)", "compose.yaml", `services:
  a: &all {build: ., command: sleep 99999, restart: always, mem_limit: 32m, stop_grace_period: 0s, volumes: ["rows:/data"]}
  b: *all
  c: *all
volumes: {rows: {name: rows, x-dcos: {size: 10m}}}`)
	has := func(group, files string) {
		t.Helper()
		for _, name := range []string{"a", "b", "c"} {
			c.says(t, "exec /"+group+"/"+name+" -- ls /data /data/a/b/500", "/500\n\n/data:\n"+strings.ReplaceAll(files, " ", "\n")+`\n\z`)
		}
	}
	c.in(t, p, "dcos apply; dcos exec /notes/b touch /data/live; dcos apply -e pr --expire 1h; dcos exec /notes-pr/c touch /data/draft")
	snapshot, m := filepath.Join(t.TempDir(), "old.snap"), c.masters[0]
	c.in(t, p, "dcos apply -e pr --expire 15s; dcos master snapshot save "+snapshot+"; dcos apply -e pr")
	must(t, m.Copy(snapshot, "/root/old.snap"))

	home := c.hostOfApp(t, "/notes/b")
	c.killUnit(t, home)
	has("notes", "a live")
	must(t, home.PowerOff())
	must(t, home.Boot(t.Context()))
	has("notes", "a live")

	mustRun(t, m, "sh", "-ec", `cp /var/lib/dcos/master/secrets.pem /root; $0 uninstall --yes --force
		$0 master snapshot restore /root/old.snap --secrets /root/secrets.pem; $0 install --role master`, installer)
	must(t, c.waitHealthy(t.Context()))
	c.says(t, "environment list", `^notes +pr +\D`)
	has("notes-pr", "a draft")
	c.in(t, p, "dcos down -e pr --yes; echo 'RUN touch /new' >>Dockerfile; dcos apply; dcos rollback /notes")
	c.says(t, "exec /notes/b ls /new", "No such file")
	has("notes", "a live")

	c.in(t, p, "dcos node decommission "+home.Name()+`; dcos volume list; dcos volume list | awk '/^notes.* `+home.Name()+` / {print $1}' | xargs -n1 "$0" volume move --wait`)
	has("notes", "a live")
	c.says(t, "node images "+home.Name(), "not found")
}

func TestShipNoMasterLeavesWithTheLastCopyOfAnImage(t *testing.T) {
	parallel(t)
	c := newCluster(t, 3, 1)
	old, full := c.masters[:2], c.masters[2]
	const blobs = "/var/lib/dcos/master/blobs"
	mustRun(t, full, "sh", "-ec", "mkdir $0; mount -t tmpfs -o size=1m small $0; systemctl restart dcos", blobs)
	must(t, c.waitHealthy(t.Context()))
	c.mustDcos(t, "master", "lead", old[1].Name())
	c.mustDcos(t, "image", "push", savedShop(t, "one"), "shop/web:1")
	c.masters = c.masters[2:]
	c.mustDcos(t, "master", "leave", old[0].Name())
	c.says(t, "master leave --timeout 5s "+old[1].Name(), "yet to copy images")
	mustRun(t, full, "mount", "-o", "remount,size=8g", blobs)
	c.mustDcos(t, "master", "leave", old[1].Name())
	c.mustDcos(t, "apply", shopOf(t, "images.dcos/shop/web:1", 1))
}
