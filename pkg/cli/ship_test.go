package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/dcos-go/dcos/pkg/cli/cmdline"
)

func TestShipFilesOfVariablesMakeCopiesThatSpareEachOther(t *testing.T) {
	t.Parallel()
	for _, name := range [][]string{nil, {"--name", "shop"}} {
		w := applyWorld(t)
		w.live()
		dir := folderOf(t, "web.yaml", idleApp("/${STAGE}/web"), "live.env", "STAGE=live", "test.env", "STAGE=test")
		run := func(command, stage, flag string) string {
			out, _ := w.run(cmdline.ExitOK, "", append([]string{command, dir, flag, "--env-file", filepath.Join(dir, stage+".env")}, name...)...)
			return out
		}
		run("apply", "live", "--prune")
		out := run("apply", "test", "--prune")
		saveFiles(t, dir, "web.yaml", idleApp("/${STAGE}/renamed"))
		out += run("down", "test", "--yes")
		if contains(t, out, "- app /test/web"); strings.Contains(out, "/live") {
			t.Errorf("with %q, one copy touches the other:\n%s", name, out)
		}
		w.run(cmdline.ExitUsage, "", "down", "--name", "shop", "--env-file", filepath.Join(dir, "test.env"), "--yes")
	}
}

func TestShipAnEmptyFlagDoesNotMeanProduction(t *testing.T) {
	t.Parallel()
	w, dir := applyWorld(t), folderOf(t, "web.yaml", idleApp("/shop/web"))
	w.run(cmdline.ExitUsage, "", "down", dir, "--name", "", "--yes")
	w.run(cmdline.ExitUsage, "", "down", dir, "--environment", "", "--yes")
}

func TestShipBuildDropsNoTag(t *testing.T) {
	t.Parallel()
	_, errs := applyWorld(t).run(cmdline.ExitUsage, "", "build", "-t", "shop/web:1", "-t", "shop/web:latest")
	contains(t, errs, "one name")
}

func TestShipInitFindsThePortOfTheLastStage(t *testing.T) {
	t.Parallel()
	w := newWorld(t, false)
	for _, text := range []string{
		"\uFEFFFROM a\r\nexpose \\\r\n 3000/TCP\r\n",
		"FROM a\nENV PORT 3000\nEXPOSE $PORT",
		"FROM a\nEXPOSE ${PORT:-3000}",
		"FROM a\nENV PORT='3000'\nEXPOSE ${PORT}",
		"FROM a\nEXPOSE 22 443 53/udp 3000 9000",
		"FROM a AS Base\nEXPOSE 3000\nFROM base AS dev\nEXPOSE 5173\nFROM --platform=$P base",
	} {
		out, _ := w.run(cmdline.ExitOK, "", "init", "--dry-run", folderOf(t, "Dockerfile", text))
		contains(t, out, "containerPort: 3000}")
	}
	_, errs := w.run(cmdline.ExitUsage, "", "init", folderOf(t, "Dockerfile", "FROM node AS dev\nEXPOSE 5173\nFROM nginx"))
	contains(t, errs, "--port")
}

func TestShipInitTakesADockerfileBesideAComposeFileForLaptops(t *testing.T) {
	t.Parallel()
	w := applyWorld(t)
	dir := folderOf(t, "Dockerfile", "FROM a\nEXPOSE 80", ".env.production", "A=1", "compose.yaml", "services: {db: {image: a, expose: [5432]}}")
	_, errs := w.run(cmdline.ExitOK, "", "init", dir, "--port", "5432", "--name", "team/shop")
	contains(t, errs, "dcos init "+filepath.Join(dir, "Dockerfile"), "dcos apply "+dir+" --name team/shop")
	out, errs := w.run(cmdline.ExitOK, "", "init", filepath.Join(dir, "Dockerfile"))
	contains(t, out+errs, "dcos.yaml", "keeps .env.production out")
}
