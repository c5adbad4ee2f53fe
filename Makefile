# `make help` lists the targets and what they need besides Go.
GO       ?= go
FUZZTIME ?= 30s
INTEROP  ?= $(or $(HOLDFAST_FS_SAFE),$(HOME)/.cache/holdfast-interop)

.PHONY: help check check-all test race fuzz evidence termux weight cross interop bench backlogs fleet demo module release man api golden

help: ## print this help
	@awk 'BEGIN { FS = ":.*## " } /^[a-z0-9-]+:.*## / { printf "  make %-25s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

check: ## run .ci/run: linters, the tests, Redis, the browser, Node and the Android build (needs root)
	.ci/run

check-all: ## run what .ci/run leaves out: the tests without sampling, fuzzing, f2fs, other drivers and systems
	.ci/check-all

test: ## run every test, with a sample of the repetitions
	$(GO) test ./...

race: ## run every test under the race detector (needs a C compiler)
	$(GO) test -race ./...

fuzz: ## run each fuzz target for FUZZTIME (30s)
	.ci/fuzz $(FUZZTIME)

EVIDENCE = $(addprefix evidence-,file v1 memory sqlite drivers power f2fs f2fs-sqlite \
	liveness-memory liveness-file valkey9 redis8 system-redis failover module)
.PHONY: $(EVIDENCE)

# RECORD runs a command and writes its result to the part's row of docs/evidence.md.
RECORD = HOLDFAST_REQUIRE_ALL=1 HOLDFAST_FULL=1 .ci/evidence $(@:evidence-%=%)
EXHAUSTIVE = HOLDFAST_EXHAUSTIVE=1 $(RECORD)
VALKEY = HOLDFAST_REDIS_SERVER=$$(.ci/redis valkey9)

evidence: ## run all the parts below and update docs/evidence.md (needs root and the packages of .ci/setup)
	$(MAKE) -k $(EVIDENCE)

evidence-file: ## explore every crash point, fault and kind of damage of the file engine
	$(VALKEY) HOLDFAST_DRAIN_MESSAGES=100000 $(EXHAUSTIVE) $(GO) test -count=1 -v -timeout 1h ./v2/...

evidence-v1: ## the same for v1 and the doctor command, and v1 against the npm package
	.ci/npm "$(INTEROP)"
	HOLDFAST_FS_SAFE="$(INTEROP)" $(EXHAUSTIVE) $(GO) test -count=1 -v -timeout 1h ./v1 ./cmd/holdfast/internal/cli/doctor

evidence-memory: ## compare the memory engine with the model, at full length
	$(EXHAUSTIVE) $(GO) test -count=1 -v -timeout 1h ./engine/memory

evidence-sqlite: ## test the SQLite engine in full
	$(EXHAUSTIVE) $(GO) test -count=1 -v -timeout 1h ./engine/sqlite/...

evidence-drivers: ## the same on the other SQLite drivers
	$(EXHAUSTIVE) $(GO) -C engine/sqlite/drivers test -count=1 -v -timeout 1h ./...

evidence-power: ## cut the power to the filesystems that this kernel can mount
	$(RECORD) $(GO) test -count=1 -v -timeout 1h ./internal/crashtest/powercut -full

evidence-f2fs: ## cut the power to f2fs, in a virtual machine
	$(RECORD) $(GO) test -count=1 -v -timeout 1h -exec "$(CURDIR)/.ci/guest" ./internal/crashtest/powercut -full -f2fs -skip SQLiteEngine

evidence-f2fs-sqlite: ## the same under the SQLite engine
	$(RECORD) $(GO) test -count=1 -v -timeout 1h -exec "$(CURDIR)/.ci/guest" ./internal/crashtest/powercut -full -f2fs -run SQLiteEngine

evidence-liveness-memory: ## run 8,000 seeds of the liveness simulation on the memory engine
	$(RECORD) $(GO) test -count=1 -v -timeout 1h -run '^TestLiveness$$' ./engine/memory -liveness.seeds=8000

evidence-liveness-file: ## run 2,000 seeds on the file engine
	$(RECORD) $(GO) test -count=1 -v -timeout 1h -run '^TestLiveness$$' ./v2/internal/suite/linear -liveness.seeds=2000

evidence-valkey9: ## test the Redis engine and every server fault on Valkey 9
	$(VALKEY) $(EXHAUSTIVE) $(GO) test -count=1 -v -timeout 1h -skip LossAndDowntime ./engine/redis/...

# These servers run the same Lua code as Valkey, so the random tests get fewer seeds.
REDIS_TESTS = sh -c '"$$@" ./engine/redis ./engine/redis/internal/conn && "$$@" ./engine/redis/internal/faults -engine.runs=14' \
	sh $(GO) test -count=1 -v -timeout 1h

evidence-redis8: ## the same on Redis 8, with fewer random seeds
	HOLDFAST_REDIS_SERVER=$$(.ci/redis redis8) $(EXHAUSTIVE) $(REDIS_TESTS) -skip LossAndDowntime

evidence-system-redis: ## and on the system's Redis, without replicas
	HOLDFAST_REDIS_SERVER=$$(.ci/redis system) $(EXHAUSTIVE) $(REDIS_TESTS) -skip 'LossAndDowntime|Replicated'

evidence-failover: ## print the table of docs/reference/redis-maintenance.md
	$(VALKEY) $(EXHAUSTIVE) $(GO) test -count=1 -v -timeout 1h -parallel 4 -run '^TestLossAndDowntime$$' ./engine/redis/internal/faults

evidence-module: ## set a module path in a clone, then go get and go install it from a file-based proxy
	$(RECORD) .ci/try-module

termux: ## run the Android build under qemu in a Termux-like root (see .ci/termux for the packages)
	.ci/termux

weight: ## print the Android binaries' sizes and the compiler's peak memory (needs GNU time)
	.ci/weight --memory

cross: ## compile for the systems that check-all covers only in part
	set -e; for t in darwin/arm64 freebsd/amd64 linux/arm; do \
		GOOS=$${t%/*} GOARCH=$${t#*/} CGO_ENABLED=0 $(GO) build ./...; done
	set -e; for os in openbsd netbsd; do \
		GOOS=$$os GOARCH=amd64 CGO_ENABLED=0 $(GO) build ./v2 ./v1 ./worker ./migrate; done

interop: ## test v1 against the npm package on shared directories (needs npm)
	.ci/npm "$(INTEROP)"
	HOLDFAST_EXHAUSTIVE=1 HOLDFAST_FS_SAFE="$(INTEROP)" $(GO) test -run 'TestInterop' -v ./v1

bench: ## compare the engines with other queues and write docs/benchmarks.md (needs npm, a C compiler, strace and micromamba)
	.ci/npm "$(INTEROP)"
	HOLDFAST_REDIS_SERVER=$${HOLDFAST_REDIS_SERVER:-$$(.ci/redis valkey9)} \
		$(GO) -C bench run . -package "$(INTEROP)" -reps 3 -publish ..

backlogs: ## print the figures of docs/internals/backlogs.md (needs over an hour, 40 GB of disk and Redis)
	$(GO) -C bench run ./backlog -messages 4000
	$(GO) -C bench run ./backlog -depth 1000000 -messages 10000
	$(GO) -C bench run ./backlog -messages 25000 -collect=false
	$(GO) -C bench run ./backlog -depth 1000000 -messages 130000 -collect=false random-ids-and-keys
	$(GO) -C bench run ./backlog -engine sqlite
	$(GO) -C bench run ./backlog -engine redis -messages 1000

module: ## set the module path: make module MODULE=github.com/you/holdfast
	.ci/set-module "$(MODULE)"

fleet: ## print the figures of docs/internals/waiting.md (needs Linux, Redis and three minutes)
	$(GO) -C bench run ./fleet

release: ## build reproducible binaries and SHA256SUMS into dist/
	.ci/release

man: ## write the manual pages into dist/man
	mkdir -p dist/man
	$(GO) run ./cmd/holdfast tree | $(GO) -C internal/tools/mandoc run . -date $$(date -u +%Y-%m-%d) $(CURDIR)/dist/man

golden: ## write the golden stores of VERSION, unless that has been released (needs a Redis or Valkey server)
	@test -n "$(VERSION)" || { echo "give the next release, as in: make golden VERSION=0.3.0"; exit 2; }
	HOLDFAST_REQUIRE_ALL=1 $(GO) test ./v2/internal/suite/golden -run TestWriteRelease -release "$(VERSION)"
	$(GO) test ./v2/internal/suite/golden -count=1

api: ## update api/ after an intended API change
	$(GO) test ./internal/tools/api -update

demo: ## kill workers during a handler and a commit, and show that nothing is lost
	$(GO) run ./cmd/holdfast demo
