# Entry points for people; `make help` lists them.
SHELL := /bin/bash
BUILD ?= release
JOBS ?= $(shell nproc)
SANITIZERS ?= asan
DATA ?= data
PREFIX ?= /usr/local
# What `make test` fuzzes, one of each kind of input; it replays the corpora of all.
CI_FUZZ = codec config http kv_service raft raftlog rpc_session snapshot

.PHONY: bad-rows help run deps test-deps build unit e2e test sanitize sim mutants canary fuzz bench bench-report overload chaos power images k8s e2e-k8s e2e-k8s-smoke lint fmt install clean
help:  ## this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-14s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

run: build  ## start one PD and three stores on this machine (data in ./data, or DATA=folder)
	@exec build/$(BUILD)/bin/tikv-ctl playground --data-dir $(DATA)

deps:
	@e2e/setup/install-packages deps.txt

test-deps: deps
	@e2e/setup/install-packages e2e/setup/test-deps.txt

build: deps  ## build everything in release mode (BUILD=debug, asan or tsan for the others)
	@mkdir -p build && cmake --preset $(BUILD) >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }
	@cmake --build --preset $(BUILD) -j $(JOBS)

unit: build  ## the unit tests of that build
	@ctest --preset $(BUILD) -L unit -j $(JOBS)

e2e: build test-deps  ## real servers against real clients
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && ctest --preset $(BUILD) -L e2e -j 2

test: build test-deps  ## every test that CI runs
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && ctest --preset $(BUILD) -j 2 && e2e/sim/rarest build/$(BUILD) && $(MAKE) -s sanitize && FUZZ_SEED=1 $(MAKE) -s fuzz MINUTES=1 TARGET="$(CI_FUZZ)"
	@if e2e/k8s/possible; then $(MAKE) -s e2e-k8s-smoke; fi

bad-rows: build test-deps  ## every row of bad inputs, VARIANTS=1000 each; wants a quiet machine
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && cd e2e && \
	  VARIANTS=$(or $(VARIANTS),1000) QUIET_US=$(or $(QUIET_US),500) go test -count=1 -timeout 10h -v ./badinput -bin=$(CURDIR)/build/$(BUILD)/bin

sanitize: test-deps  ## the unit tests under ASan+UBSan (SANITIZERS='asan tsan': under TSan too)
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && mkdir -p build && for preset in $(SANITIZERS); do \
	  cmake --preset $$preset >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }; \
	  cmake --build --preset $$preset --target unit_tests -j $(JOBS) && \
	  ctest --preset $$preset -L unit -j $(JOBS) || exit 1; done

power: build test-deps  ## cut the power of real servers CUTS=2000 times (SEED=n repeats the draws)
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && e2e/power/run build/$(BUILD)/bin $(or $(CUTS),2000) $(or $(SEED),0)

sim: deps  ## the cluster in one thread, seed after seed until stopped (SEED=n: that one; SEED_FROM=n, MINUTES=n)
	@mkdir -p build && cmake --preset $(BUILD) >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }
	@cmake --build --preset $(BUILD) -j $(JOBS) --target sim
	@build/$(BUILD)/bin/sim --jobs $(JOBS) $(if $(SEED),--seed $(SEED)) $(if $(SEED_FROM),--from $(SEED_FROM)) \
	  $(if $(MINUTES),--minutes $(MINUTES)) $(ARGS)

mutants: deps  ## does the simulator find bugs? how many SEEDS=200 each one built in on purpose takes
	@mkdir -p build && cmake --preset $(BUILD) >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }
	@cmake --build --preset $(BUILD) -j $(JOBS) --target sim-mutants
	@build/$(BUILD)/bin/sim-mutants --jobs $(JOBS) --seeds $(or $(SEEDS),200) $(if $(MINUTES),--minutes $(MINUTES)) $(ARGS)

canary: ARGS = "raft: votes for a shorter log"
canary: mutants  ## that for one bug, which must be found

fuzz: test-deps  ## libFuzzer under ASan+UBSan, MINUTES=10 for each target (TARGET='name ...': those)
	@mkdir -p build && cmake --preset asan >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }
	@cmake --build --preset asan --target $(if $(TARGET),$(TARGET:%=fuzz_%) $(TARGET:%=fuzz_%_replay),fuzzers) -j $(JOBS)
	@e2e/fuzz/run build/asan $(or $(MINUTES),10) $(TARGET)

bench: deps  ## measure against the original's figures (ARGS=--help tells more)
	@mkdir -p build/bench && cmake --preset $(BUILD) >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }
	@cmake --build --preset $(BUILD) -j $(JOBS) --target tikv-server pd-server tikv-ctl
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && go build -C e2e -o ../build/bench/bench ./bench && \
	  build/bench/bench --bin build/$(BUILD)/bin $(ARGS)

overload: deps  ## four times what servers can carry, MINUTES=5 of each kind of load
	@mkdir -p build && cmake --preset $(BUILD) >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }
	@cmake --build --preset $(BUILD) -j $(JOBS) --target tikv-server pd-server
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && cd e2e && \
	  go test -count=1 -timeout 10h -v -run 'TestStore|TestPD|TestSlowReaders' ./overload -minutes=$(or $(MINUTES),5) $(ARGS) -bin=$(CURDIR)/build/$(BUILD)/bin

images: deps  ## OCI archives of the programs in build/images, for containerd, Docker and Podman
	@mkdir -p build && cmake --preset $(BUILD) >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }
	@cmake --build --preset $(BUILD) -j $(JOBS) --target tikv-server pd-server tikv-ctl tikv-operator
	@deploy/images --bin build/$(BUILD)/bin --out build/images

# In namespaces of its own, which only root can make.
OWN = -exec '$(strip $(if $(filter-out 0,$(shell id -u)),sudo) unshare --net --mount)'
K8S = tools=$$(e2e/setup/toolchains) && eval "$$tools" && programs=$$(e2e/k8s/components/build) && cd e2e

k8s: images test-deps  ## a real Kubernetes of three nodes on this machine, with these images, until Ctrl-C
	@$(K8S) && go run $(OWN) ./k8s/up -programs $$programs -dir $(CURDIR)/build/k8s \
	  -images '$(CURDIR)/build/images/*.tar' $(ARGS)

e2e-k8s-smoke: TESTS = -run 'Charts|Smoke'
e2e-k8s-smoke: e2e-k8s  ## README.md's way to a cluster on Kubernetes; scaled, restarted and deleted there

e2e-k8s: images test-deps  ## that, and nodes that fail
	@$(K8S) && go test $(OWN) -count=1 -v -timeout 90m $(TESTS) ./k8s -programs $$programs \
	  -images '$(CURDIR)/build/images/*.tar' $(ARGS)

bench-report:  ## one page with plots of the newest figures (ARGS="FILE..." for others)
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && go build -C e2e -o ../build/bench/bench ./bench && \
	  build/bench/bench report $(ARGS)

chaos: deps  ## faults on real servers under load: MINUTES=10 SEED=n, or SCENARIO=name ROUNDS=n (ARGS=--help)
	@mkdir -p build/chaos && cmake --preset $(BUILD) >build/configure.log 2>&1 || { cat build/configure.log; exit 1; }
	@cmake --build --preset $(BUILD) -j $(JOBS) --target tikv-server pd-server tikv_fault
	@tools=$$(e2e/setup/toolchains) && eval "$$tools" && go build -C e2e -o ../build/chaos/chaos ./process/chaos && \
	  build/chaos/chaos --bin build/$(BUILD)/bin --out build/chaos/chaos.html $(if $(MINUTES),--minutes $(MINUTES)) \
	  $(if $(SEED),--seed $(SEED)) $(if $(SCENARIO),--scenario $(SCENARIO)) $(if $(ROUNDS),--rounds $(ROUNDS)) $(ARGS)

lint: deps  ## formatting, the tree's rules, clang-tidy on what changed
	@e2e/tidy/check

fmt:  ## format the C++ sources in place
	@git ls-files '*.cc' '*.h' | xargs clang-format -i

install: build  ## the programs and the C++ driver to PREFIX=/usr/local
	@cmake --install build/$(BUILD) --prefix $(PREFIX) >build/install.log || { cat build/install.log; exit 1; }
	@echo "Installed to $(PREFIX)."

clean:  ## remove what was built
	@rm -rf build
