# Entry points for people; `make help` lists them.
SHELL := /bin/bash
BUILD ?= release
JOBS ?= $(shell nproc)
SANITIZERS ?= asan
DATA ?= data
# `make run` starts this too.
TIDB_SERVER ?= $(shell command -v tidb-server)
PREFIX ?= /usr/local
# What `make test` fuzzes, one of each kind of input; it replays the corpora of all.
CI_FUZZ = codec config http kv_service plan raft raftlog rpc_session snapshot
# What `make test-long` runs.
PARTS ?= long-suites unit long-fuzz tsan no-unity
PROGRAMS = tikv-server pd-server tikv-ctl

# $(call compile,PRESET,TARGETS)
compile = mkdir -p build && { cmake --preset $(1) >build/configure-$(1).log 2>&1 || { cat build/configure-$(1).log; exit 1; }; } && \
  cmake --build --preset $(1) -j $(JOBS) --target $(2)
# Puts Go and Rust on the PATH.
TOOLS = tools=$$(e2e/setup/toolchains) && eval "$$tools"
# ctest, without the entries that passed on this machine with the same inputs.
RUN_TESTS = PYTHONDONTWRITEBYTECODE=1 e2e/tidy/run_tests.py

.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' $(MAKEFILE_LIST))
help:  ## show this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

run: programs  ## start one PD and three stores on this machine (data in ./data, or DATA=dir)
	@exec build/$(BUILD)/bin/tikv-ctl playground --data-dir $(DATA) $(if $(TIDB_SERVER),--tidb $(TIDB_SERVER))

deps:
	@e2e/setup/install-packages deps.txt

test-deps: deps
	@e2e/setup/install-packages e2e/setup/test-deps.txt
# Not in that list, because Debian's npm conflicts with Node.js packages that bring their own.
	@command -v npm >/dev/null || e2e/setup/install-packages <(echo npm)

programs: deps  ## build tikv-server, pd-server and tikv-ctl
	@$(call compile,$(BUILD),$(PROGRAMS))

build: deps  ## build everything in release mode (BUILD=debug, asan or tsan for the others)
	@$(call compile,$(BUILD),all)

test:  ## what CI runs: a short version of every test suite
	@e2e/phases test-deps e2e-programs e2e-while-compiling k8s-beside-sanitizers

test-long:  ## the full-length suites (select with PARTS='long-suites unit long-fuzz tsan no-unity')
	@e2e/phases $(PARTS)

test-large: programs  ## test restarts, kills and deletes with 4 GiB per store (ARGS='-size 128' sets MiB)
	@$(TOOLS) && cd e2e/large && go test -count=1 -v -timeout 30m -bin=$(CURDIR)/build/$(BUILD)/bin $(ARGS)

test-sql: programs  ## SQL through the tidb-server at TIDB_SERVER=path (e2e/sql/README.md has the ARGS)
	@$(TOOLS) && cd e2e/sql && go test -count=1 -v -timeout 10h -bin=$(CURDIR)/build/$(BUILD)/bin $(ARGS)

unit: build  ## run the unit tests
	@ctest --preset $(BUILD) -L unit -j $(JOBS)

e2e-programs: deps
	@$(call compile,$(BUILD),e2e_programs)

e2e: e2e-programs test-deps  ## real servers against real clients, and the simulator
	@$(TOOLS) && $(RUN_TESTS) $(BUILD) '^(e2e|release)$$' -j 3 && e2e/sim/rarest build/$(BUILD)

# Most suites wait more than they compute.  The idle scheduling class gives the compiler only what they leave.
e2e-while-compiling:
	@chrt --idle 0 $(MAKE) -s asan-programs >build/asan-programs.log 2>&1 & \
	  $(MAKE) -s e2e; suites=$$?; wait $$! || { cat build/asan-programs.log; exit 1; }; exit $$suites

# Kubernetes, too, waits for most of the time.
k8s-beside-sanitizers:
	@nice e2e/phases sanitize short-fuzz >build/sanitizers.log 2>&1 & \
	  e2e/phases short-k8s; k8s=$$?; wait $$!; sanitizers=$$?; cat build/sanitizers.log; exit $$((k8s | sanitizers))

asan-programs:
	@$(call compile,asan,unit_tests $(CI_FUZZ:%=fuzz_%))

short-fuzz:
	@FUZZ_SEED=1 $(MAKE) -s fuzz FUZZ_SECONDS=10 TARGET="$(CI_FUZZ)"

short-k8s:
	@if e2e/k8s/possible; then $(MAKE) -s e2e-k8s-smoke; fi

long-suites: e2e-programs test-deps
	@$(TOOLS) && ctest --preset $(BUILD) -L '^long$$' -j 2

long-fuzz:
	@$(MAKE) -s fuzz MINUTES=1

tsan:
	@$(MAKE) -s sanitize SANITIZERS=tsan

no-unity:
	@$(MAKE) -s build BUILD=debug

bad-rows: e2e-programs test-deps  ## send VARIANTS=1000 variants of each bad input; needs an idle machine
	@$(TOOLS) && cd e2e && \
	  VARIANTS=$(or $(VARIANTS),1000) QUIET_US=$(or $(QUIET_US),500) go test -count=1 -timeout 10h -v ./badinput -bin=$(CURDIR)/build/$(BUILD)/bin

sanitize: test-deps  ## the unit tests under ASan+UBSan (SANITIZERS='asan tsan': under TSan too)
	@$(TOOLS) && for preset in $(SANITIZERS); do \
	  $(call compile,$$preset,unit_tests) && $(RUN_TESTS) $$preset unit -j $(JOBS) || exit 1; done

power: e2e-programs test-deps  ## simulate CUTS=2000 power failures on real servers (SEED=n reproduces a run)
	@$(TOOLS) && e2e/power/run build/$(BUILD)/bin $(or $(CUTS),2000) $(or $(SEED),0)

sim: deps  ## run the deterministic simulator until stopped (SEED=n, SEED_FROM=n, MINUTES=n)
	@$(call compile,$(BUILD),sim)
	@build/$(BUILD)/bin/sim --jobs $(JOBS) $(if $(SEED),--seed $(SEED)) $(if $(SEED_FROM),--from $(SEED_FROM)) \
	  $(if $(MINUTES),--minutes $(MINUTES)) $(ARGS)

mutants: deps  ## measure how many of SEEDS=200 seeds the simulator needs to find each injected bug
	@$(call compile,$(BUILD),sim-mutants)
	@build/$(BUILD)/bin/sim-mutants --jobs $(JOBS) --seeds $(or $(SEEDS),200) $(if $(MINUTES),--minutes $(MINUTES)) $(ARGS)

canary: ARGS = "raft: votes for a shorter log"
canary: mutants  ## check that the simulator finds one injected bug

fuzz: test-deps  ## libFuzzer under ASan+UBSan, MINUTES=10 for each target (TARGET='name ...': those)
	@$(call compile,asan,$(if $(TARGET),$(TARGET:%=fuzz_%) $(TARGET:%=fuzz_%_replay),fuzzers))
	@e2e/fuzz/run build/asan $(or $(FUZZ_SECONDS),$$(($(or $(MINUTES),10) * 60))) $(TARGET)

bench: deps  ## benchmark against TiKV's figures (ARGS=--help for options)
	@$(call compile,$(BUILD),$(PROGRAMS) tikv_lock_counts)
	@$(TOOLS) && go build -C e2e -o ../build/bench/bench ./bench && \
	  build/bench/bench --bin build/$(BUILD)/bin $(ARGS)

overload: deps  ## run servers at four times their capacity, MINUTES=5 per workload
	@$(call compile,$(BUILD),tikv-server pd-server)
	@$(TOOLS) && cd e2e && \
	  go test -count=1 -timeout 10h -v -run 'TestStore|TestPD|TestSlowReaders' ./overload -minutes=$(or $(MINUTES),5) $(ARGS) -bin=$(CURDIR)/build/$(BUILD)/bin

images: deps  ## OCI archives of the programs in build/images, for containerd, Docker and Podman
	@$(call compile,$(BUILD),$(PROGRAMS) tikv-operator)
	@deploy/images --bin build/$(BUILD)/bin --out build/images

# In namespaces of its own, which only root can make.
OWN = -exec '$(strip $(if $(filter-out 0,$(shell id -u)),sudo) unshare --net --mount)'
K8S = $(TOOLS) && programs=$$(e2e/k8s/components/build) && cd e2e

k8s: images test-deps  ## run a local three-node Kubernetes with these images until Ctrl-C
	@$(K8S) && go run $(OWN) ./k8s/up -programs $$programs -dir $(CURDIR)/build/k8s \
	  -images '$(CURDIR)/build/images/*.tar' $(ARGS)

e2e-k8s-smoke: TESTS = -run 'Charts|Smoke'
e2e-k8s-smoke: e2e-k8s  ## follow the README's Kubernetes steps, then scale, restart and delete the cluster

e2e-k8s: images test-deps  ## e2e-k8s-smoke plus node failures
	@$(K8S) && go test $(OWN) -count=1 -v -timeout 90m $(TESTS) ./k8s -programs $$programs \
	  -images '$(CURDIR)/build/images/*.tar' $(ARGS)

bench-report:  ## plot the latest benchmark results (ARGS="FILE..." for others)
	@$(TOOLS) && go build -C e2e -o ../build/bench/bench ./bench && \
	  build/bench/bench report $(ARGS)

geo: programs test-deps  ## measure a cluster in three zones with delays between them; needs root (ARGS=-help)
	@$(TOOLS) && go build -C e2e -o ../build/geo/geo ./geo && build/geo/geo -bin build/$(BUILD)/bin $(ARGS)

chaos: deps  ## faults on real servers under load: MINUTES=10 SEED=n, or SCENARIO=name ROUNDS=n (ARGS=--help)
	@$(call compile,$(BUILD),tikv-server pd-server tikv_fault check-list-append)
	@$(TOOLS) && go build -C e2e -o ../build/chaos/chaos ./process/chaos && \
	  build/chaos/chaos --bin build/$(BUILD)/bin --out build/chaos/chaos.html $(if $(MINUTES),--minutes $(MINUTES)) \
	  $(if $(SEED),--seed $(SEED)) $(if $(SCENARIO),--scenario $(SCENARIO)) $(if $(ROUNDS),--rounds $(ROUNDS)) $(ARGS)

lint: test-deps  ## check formatting and repository rules, and run the linters
	@$(TOOLS) && e2e/tidy/check

fmt:  ## format the C++ sources in place
	@git ls-files '*.cc' '*.h' | xargs clang-format -i

install: programs  ## the programs and the C++ driver to PREFIX=/usr/local
	@cmake --install build/$(BUILD) --prefix $(PREFIX) >build/install.log || { cat build/install.log; exit 1; }
	@echo "Installed to $(PREFIX)."

package: programs  ## a .deb and a tarball of the programs, in build/release/packages
	@cd build/$(BUILD) && cpack

clean:  ## remove build output
	@rm -rf build
