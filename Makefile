# `make help` lists the targets and what they need besides Go.
GO       ?= go
FUZZTIME ?= 30s
INTEROP  ?= $(or $(HOLDFAST_FS_SAFE),$(HOME)/.cache/holdfast-interop)

.PHONY: help check test race fuzz evidence liveness liveness-memory liveness-file redis failover termux weight cross interop bench backlogs demo release man api

help: ## print this help
	@awk 'BEGIN { FS = ":.*## " } /^[a-z0-9-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

check: ## everything that .ci/run does: formatting, vet, staticcheck, cross builds, demo, fuzz, race, tests
	.ci/run

test: ## run every test
	$(GO) test ./...

race: ## run every test under the race detector (needs a C compiler)
	$(GO) test -race ./...

fuzz: ## run each fuzz target for FUZZTIME (30s)
	.ci/fuzz $(FUZZTIME)

EVIDENCE = evidence-file evidence-v1 evidence-engines evidence-sqlite evidence-power evidence-f2fs
.PHONY: $(EVIDENCE)

evidence: ## run the six parts below, liveness, redis and failover (needs root; see docs/internals/power-cuts.md)
	$(MAKE) -j1 $(EVIDENCE) liveness redis failover

evidence-file: ## explore every crash point and fault of the file engine
	HOLDFAST_REQUIRE_ALL=1 HOLDFAST_EXHAUSTIVE=1 HOLDFAST_DRAIN_MESSAGES=100000 $(GO) test -v -timeout 1h ./v2/...

evidence-v1: ## the same for v1 and the doctor command
	HOLDFAST_EXHAUSTIVE=1 $(GO) test -v -timeout 30m ./v1 ./cmd/holdfast/internal/doctor ./cmd/holdfast/internal/cli/doctorcmd

evidence-engines: ## compare the memory and Redis engines with the model, at full length
	HOLDFAST_EXHAUSTIVE=1 $(GO) test -timeout 30m -run '^Test(Conformance|Differential|ExtremeArguments|Linearizable|Drain)$$' ./engine/memory ./engine/redis ./engine/redis/internal/faults

evidence-sqlite: ## test the SQLite engine in full, on every driver
	HOLDFAST_REQUIRE_ALL=1 HOLDFAST_EXHAUSTIVE=1 $(GO) test -timeout 30m ./engine/sqlite/...
	HOLDFAST_REQUIRE_ALL=1 HOLDFAST_EXHAUSTIVE=1 $(GO) -C engine/sqlite/drivers test -timeout 30m ./...

evidence-power: ## cut the power to the filesystems that this kernel can mount
	$(GO) test -v -timeout 1h ./internal/crashtest/powercut -full

evidence-f2fs: ## cut the power to f2fs, in a virtual machine
	$(GO) test -v -timeout 1h -exec "$(CURDIR)/.ci/guest" ./internal/crashtest/powercut -full -f2fs

liveness: ## run 10,000 seeds of the liveness simulation (see docs/internals/testing.md)
	$(MAKE) -j2 liveness-memory liveness-file

# Each run uses one thread, and both take about the same time.
liveness-memory:
	$(GO) test -timeout 1h -run '^TestLiveness$$' ./engine/memory -liveness.seeds=8000
liveness-file:
	$(GO) test -timeout 1h -run '^TestLiveness$$' ./v2/internal/suite/linear -liveness.seeds=2000

redis: ## repeat the server faults on Valkey 9, Redis 8 and the system's Redis (needs micromamba)
	set -e; for name in valkey9 redis8 system; do \
		server=$$(.ci/redis $$name); skip=LossAndDowntime; [ $$name != system ] || skip="$$skip|Replicated"; \
		HOLDFAST_REDIS_SERVER=$$server HOLDFAST_REQUIRE_ALL=1 HOLDFAST_EXHAUSTIVE=1 \
			$(GO) test -v -timeout 30m -skip "$$skip" ./engine/redis/...; \
	done

failover: ## print the table of docs/guides/redis-maintenance.md (needs root, iproute2, micromamba and 10 minutes)
	HOLDFAST_REDIS_SERVER=$$(.ci/redis valkey9) HOLDFAST_REQUIRE_ALL=1 HOLDFAST_EXHAUSTIVE=1 \
		$(GO) test -v -timeout 1h -parallel 4 -run '^TestLossAndDowntime$$' ./engine/redis/internal/faults

termux: ## run the Android build under qemu in a Termux-like root (see .ci/termux for the packages)
	.ci/termux

weight: ## print the Android binaries' sizes and the compiler's peak memory (needs GNU time)
	.ci/weight --memory

cross: ## compile for the systems that .ci/run covers only in part
	set -e; for t in darwin/arm64 freebsd/amd64 linux/arm; do \
		GOOS=$${t%/*} GOARCH=$${t#*/} CGO_ENABLED=0 $(GO) build ./...; done
	set -e; for os in openbsd netbsd; do \
		GOOS=$$os GOARCH=amd64 CGO_ENABLED=0 $(GO) build ./v2 ./v1 ./worker ./migrate; done

interop: ## test v1 against the npm package on shared directories (needs npm)
	.ci/npm "$(INTEROP)"
	HOLDFAST_EXHAUSTIVE=1 HOLDFAST_FS_SAFE="$(INTEROP)" $(GO) test -run 'TestInterop' -v ./v1

bench: ## compare the engines with other queues and write docs/benchmarks.md (needs npm, a C compiler and Redis)
	.ci/npm "$(INTEROP)"
	$(GO) -C bench run . -package "$(INTEROP)" -reps 3 -publish ..

backlogs: ## print the figures of docs/internals/backlogs.md (needs over an hour, 40 GB of disk and Redis)
	$(GO) -C bench run ./backlog -messages 4000
	$(GO) -C bench run ./backlog -depth 1000000 -messages 10000
	$(GO) -C bench run ./backlog -messages 25000 -collect=false
	$(GO) -C bench run ./backlog -depth 1000000 -messages 130000 -collect=false random-ids-and-keys
	$(GO) -C bench run ./backlog -engine sqlite
	$(GO) -C bench run ./backlog -engine redis -messages 1000

release: ## build reproducible binaries and SHA256SUMS into dist/
	.ci/release

man: ## write the manual pages into dist/man
	mkdir -p dist/man
	$(GO) run ./cmd/holdfast tree | $(GO) -C internal/tools/mandoc run . -date $$(date -u +%Y-%m-%d) $(CURDIR)/dist/man

api: ## update api/ after an intended API change
	$(GO) test ./internal/tools/api -update

demo: ## kill workers during a handler and a commit, and show that nothing is lost
	$(GO) run ./cmd/holdfast demo
