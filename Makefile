# Everything that a person or CI does with this repository is a target here. Longer logic lives in
# .ci/ and integration/tools/. `make help` lists the targets.
SHELL         := bash
.SHELLFLAGS   := -eu -o pipefail -c
.DEFAULT_GOAL := build
MAKEFLAGS     += --no-print-directory
# One way to compile for all targets: what one has built the others find in the cache.
export GOFLAGS ?= -trimpath

TAGS     := seccomp,netgo,osusergo
UNIT      = $(addsuffix /...,$(wildcard ./pkg ./packages ./installer ./ui ./cmd ./docs ./integration/tools ./integration/history))
PURE      = $(addprefix ./,$(wildcard $(shell awk '$$3 == "pure" {print $$2}' integration/levels.txt)))
# Their tests start their own program hundreds of times, which takes seconds with the race detector: `make race` has them.
STARTERS  = ./pkg/bench ./pkg/agent/container ./pkg/agent/fetch
NORACE    = $(PURE) $(STARTERS) ./pkg/sim ./docs/check
# Halves the time to compile code that is never run. Not with the race detector: the compiler then fails on AWS's SDK.
QUICK     = '-N -l -dwarf=false'
RACE      = -race -timeout=30m -gcflags=all=-dwarf=false
BINARY    = bin/dcos
RUN      ?= .
SEEDS    ?= 100
BUGS     ?= agent-instance-twice,consensus-append-not-synced,dispatch-ack-before-applied,state-repeat-applied,service-two-down
FUZZTIME ?= 10s
ARGS     ?=
# Packages of integration tests run in turn, since they share this machine's interfaces and control groups; their tests mostly wait.
BESIDE    = -count=1 -p=1 -parallel=6
VULNDB   ?=
# npm writes this file last when it installs the page's packages.
NODE_MODULES = ui/node_modules/.package-lock.json

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z]+:.*## / {printf "%-12s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

build: ## the one static binary, bin/dcos
	@.ci/need build
	CGO_ENABLED=1 go build -buildvcs=false -tags '$(TAGS)' -o '$(BINARY)' \
		-ldflags "-s -w $$(.ci/stamp) -linkmode external -extldflags '-static -no-pie'" ./cmd/dcos

test: ## what CI runs: lint, web page, unit tests, simulator, short integration; ends with the time of each
	@.ci/stages lint page unit sim short

proof: ## all there is, before an issue is resolved: race detector everywhere, new seeds, every planted bug, long integration tests
	@.ci/stages lint page race hunt integration

lint: imports scripts metrics cross released ## formatting, analysers, import rule, command line for other systems, compatibility
	@.ci/need build
	@# The build cache would give one clone the cgo sources of another, by a path that may be gone. A flag with
	@# this clone's path makes that one package its own.
	GOFLAGS="$$GOFLAGS '-gcflags=./pkg/agent/container=-D=$(CURDIR)'" $$(.ci/tool golangci-lint) run --allow-parallel-runners --build-tags $(TAGS),proof ./...

fmt: $(NODE_MODULES) ## format every Go file and the web page's source as the checks want it
	$$(.ci/tool golangci-lint) fmt ./...
	npm --prefix ui run format

page: $(NODE_MODULES) ## the web page's source: formatting, types, linter, unit tests
	@.ci/need ui
	npm --prefix ui run check

$(NODE_MODULES): ui/package-lock.json
	@.ci/need ui
	npm --prefix ui ci --no-audit --no-fund

imports: ## layout, import rule, package kinds, file sizes
	go test -count=1 -run '^TestImports' ./integration

scripts: ## shellcheck over the scripts of the bundled packages
	@.ci/need lint
	find packages -path '*/scripts/*.sh' -exec shellcheck --external-sources --source-path=SCRIPTDIR {} +

released: ## pkg/client is compatible with that of every recorded release
	@.ci/released

cross: ## the command line builds without cgo for other systems
	CGO_ENABLED=0 GOOS=darwin GOARCH=arm64 go build -gcflags=all=$(QUICK) -o /dev/null ./cmd/dcos
	CGO_ENABLED=0 GOOS=windows GOARCH=amd64 go build -gcflags=all=$(QUICK) -o /dev/null ./cmd/dcos
	CGO_ENABLED=0 go build -o /dev/null ./cmd/dcos

# Fixed here, so that a run means the same everywhere. `make race` draws new seeds for the property tests.
unit: export RAPID_SEED ?= 1
unit: ## unit tests; with the race detector where goroutines can exist
	@.ci/need build test
	@.ci/gotest pkgname "$(NORACE)" -tags '$(TAGS)'
	@.ci/gotest pkgname "$$(go list -tags '$(TAGS)' $(UNIT) | grep -vxFf <(go list $(NORACE)))" $(RACE) -tags '$(TAGS)'

race: ## unit tests, the long ones too, all with the race detector
	@.ci/need build test
	@.ci/gotest pkgname "$(UNIT)" $(RACE) -tags '$(TAGS),proof'

sim: build ## the simulator over SEEDS fixed seeds, with some planted BUGS
	bin/dcos sim --seeds $(SEEDS)
	bin/dcos sim --mutant $(BUGS)

hunt: build ## the simulator's long tests, 1,000 seeds that are new each time, and every planted bug
	go test -vet=off -timeout=30m -tags '$(TAGS),proof' ./pkg/sim
	bin/dcos sim --seeds 1000 --from $$(date +%s) --mutants

short: build ## the integration tests that CI runs
	@.ci/need test browser
	@.ci/gotest testname "$$(go list ./integration/... | grep -v /tools/)" $(BESIDE) -timeout=60m

integration: build ## black-box tests of bin/dcos, the long ones too: make integration RUN='^TestX' (needs root)
	@.ci/need test browser
	@.ci/gotest testname "$$(go list ./integration/... | grep -v /tools/)" $(BESIDE) -timeout=8h -tags proof -run '$(RUN)'

guest: build ## the core of the agent's tests on cgroup v2, in a virtual machine (QEMU)
	@go run ./integration/tools/guest $(ARGS)

bench: build ## measured against the budgets: make bench ARGS=--json; without ARGS also beside other programs
	bin/dcos bench $(ARGS)
	@$(if $(ARGS),,$(MAKE) nomad proxies)

proxies: build ## the edge beside those of haproxy, traefik and caddy that are in PATH (needs root)
	@.ci/need bench
	go test -count=1 -tags '$(TAGS)' -run '^$$' -bench BesideOtherProxies -benchtime 1x -exec 'unshare --net' ./pkg/agent/edge $(ARGS)

nomad: build ## beside Nomad, from PATH or conda-forge (needs root)
	@.ci/need test
	nomad=$$(.ci/nomad); PATH=$${nomad%/*}:$$PATH \
		go test -count=1 -tags '$(TAGS)' -run '^$$' -bench BesideNomad -benchtime 1x -timeout 1h -exec 'unshare --net' ./pkg/bench $(ARGS)

fuzz: ## every fuzz target for FUZZTIME
	.ci/fuzz $(FUZZTIME) $(UNIT)

ui: ## the page's types from pkg/client, then the web files in ui/dist, which the binary embeds
	@.ci/need ui
	go test -count=1 -run '^TestThePagesTypes' ./ui -update
	npm --prefix ui ci
	npm --prefix ui run pack

proto: ## the Go code of Mesos' messages, from the .proto files in pkg/mesos
	@.ci/need proto
	go build -o bin/protoc-gen-go google.golang.org/protobuf/cmd/protoc-gen-go
	cd pkg/mesos && protoc --plugin=../../bin/protoc-gen-go --go_out=. --go_opt=paths=source_relative */*.proto

docs: build ## generate docs/reference, then check the manual against the program
	go test -count=1 -run '^TestManualListsEveryRoute$$' ./integration -update
	go test -count=1 -tags '$(TAGS)' -run '^TestReference' ./docs/check -update
	go test -count=1 -tags '$(TAGS)' ./docs/check

up: build ## a one-machine cluster with hello-world; Ctrl-C stops it all
	bin/dcos dev --with hello-world

metrics: ## how the code measures against the house style
	@go run ./integration/tools/metrics

vuln: ## known vulnerabilities in what is linked: make vuln VULNDB=/path/to/vulndb
	@test -d '$(VULNDB)' || { echo 'make vuln needs VULNDB=DIR, an unpacked copy of the Go vulnerability database'; exit 2; }
	$$(.ci/tool govulncheck) -db 'file://$(abspath $(VULNDB))' -tags $(TAGS) ./...

release: ## snapshot of the release archives, checksums and SBOM in dist/
	@.ci/need build release
	.ci/release

.PHONY: help build test proof lint fmt page imports scripts released cross unit race sim hunt short integration guest bench proxies nomad fuzz ui proto docs up metrics vuln release
