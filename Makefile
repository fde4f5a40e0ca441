# Entry points for people; `make help` lists them.
SHELL := /bin/bash
BUILD ?= release
JOBS ?= $(shell nproc 2>/dev/null || echo 2)
DATA ?= data
# `make run` starts this too.
TIDB_SERVER ?= $(shell command -v tidb-server)
PREFIX ?= /usr/local
PROGRAMS = tikv-server pd-server tikv-ctl
export BUILD JOBS
# What ships or is measured is fully optimised, unless BUILD is given.
ifeq ($(origin BUILD),file)
bench images package push release: BUILD = optimized
endif

# $(call compile,PRESET,TARGETS)
compile = cmake/build $(1) $(2)
INSTALL = e2e/setup/install-packages
# Puts Go on the PATH.
TOOLS = tools=$$(e2e/setup/toolchains go) && eval "$$tools"
RUNNER = exec e2e/run

help:  ## show this list
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  make %-15s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

run: programs  ## start one PD and three stores on this machine (data in ./data, or DATA=dir)
	@exec build/$(BUILD)/bin/tikv-ctl playground --data-dir $(DATA) $(if $(TIDB_SERVER),--tidb $(TIDB_SERVER))

deps:
	@$(INSTALL) deps.txt

test-deps:
	@$(INSTALL) deps.txt operator/deps.txt e2e/deps.txt

programs: deps  ## build tikv-server, pd-server and tikv-ctl
	@$(call compile,$(BUILD),$(PROGRAMS))

operator:  ## build tikv-operator and kubectl-tikv
	@$(INSTALL) deps.txt operator/deps.txt
	@$(call compile,$(BUILD),tikv-operator kubectl-tikv)

build: test-deps  ## build everything in release mode (BUILD=debug, asan or tsan for the others)
	@$(INSTALL) python3
	@$(call compile,$(BUILD),all)

test:  ## the unit tests, then the core suites on real servers
	@$(RUNNER) unit core

test-list:  ## list the other groups of tests; `make test-NAME` runs one (ONLY=regexp selects suites)
	@$(RUNNER) -list

test-%:
	@$(RUNNER) -only "$${ONLY// /|}" $*

test-all:  ## every group but the long ones
	@$(RUNNER) all

test-long:  ## the long groups (PARTS='tsan no-unity' selects some)
	@$(RUNNER) $(or $(PARTS),long)

sql: programs  ## chosen SQL tests through the tidb-server at TIDB_SERVER=path (e2e/sql/README.md has the ARGS)
	@$(TOOLS) && cd e2e/sql && go test -count=1 -v -timeout 10h -bin=$(CURDIR)/build/$(BUILD)/bin $(ARGS)

bad-rows: programs  ## send VARIANTS=1000 variants of each bad input; needs an idle machine
	@$(TOOLS) && cd e2e && \
	  VARIANTS=$(or $(VARIANTS),1000) QUIET_US=$(or $(QUIET_US),500) go test -count=1 -timeout 10h -v ./badinput -bin=$(CURDIR)/build/$(BUILD)/bin

power: test-deps  ## simulate CUTS=2000 power failures on real servers (SEED=n reproduces a run)
	@$(call compile,$(BUILD),$(PROGRAMS) tikv_fault)
	@$(TOOLS) && e2e/power/run build/$(BUILD)/bin $(or $(CUTS),2000) $(or $(SEED),0)

sim-deps: test-deps
	@$(INSTALL) python3

sim: sim-deps  ## run the deterministic simulator until stopped (SEED=n, SEED_FROM=n, MINUTES=n)
	@$(call compile,$(BUILD),sim)
	@build/$(BUILD)/bin/sim --jobs $(JOBS) $(if $(SEED),--seed $(SEED)) $(if $(SEED_FROM),--from $(SEED_FROM)) \
	  $(if $(MINUTES),--minutes $(MINUTES)) $(ARGS)

mutants: sim-deps  ## measure how many of SEEDS=200 seeds the simulator needs to find each injected bug
	@$(call compile,$(BUILD),sim-mutants)
	@build/$(BUILD)/bin/sim-mutants --jobs $(JOBS) --seeds $(or $(SEEDS),200) $(if $(MINUTES),--minutes $(MINUTES)) $(ARGS)

canary: ARGS = "raft: votes for a shorter log"
canary: mutants  ## check that the simulator finds one injected bug

fuzz: test-deps  ## libFuzzer under ASan+UBSan, MINUTES=10 for each target (TARGET='name ...': those)
	@$(INSTALL) clang-22 libclang-rt-22-dev
	@$(call compile,asan,$(if $(TARGET),$(TARGET:%=fuzz_%) $(TARGET:%=fuzz_%_replay),fuzzers))
	@e2e/fuzz/run build/asan $(or $(FUZZ_SECONDS),$$(($(or $(MINUTES),10) * 60))) $(TARGET)

bench: test-deps  ## benchmark against TiKV's figures (ARGS=--help for options)
	@$(INSTALL) python3-dev python3-venv zstd
	@$(call compile,$(BUILD),$(PROGRAMS) c-load tikv_lock_counts tikv_slow_disk)
	@$(TOOLS) && go build -C e2e -o ../build/bench/bench ./bench && \
	  build/bench/bench --bin build/$(BUILD)/bin $(ARGS)

overload: deps  ## run servers at four times their capacity, MINUTES=5 per workload
	@$(call compile,$(BUILD),tikv-server pd-server)
	@$(TOOLS) && cd e2e && \
	  go test -count=1 -timeout 10h -v -run 'TestStore|TestPD|TestSlowReaders' ./overload -measure -minutes=$(or $(MINUTES),5) $(ARGS) -bin=$(CURDIR)/build/$(BUILD)/bin

include deploy/targets.mk

bench-report:  ## plot the latest benchmark results (ARGS="FILE..." for others)
	@$(TOOLS) && go build -C e2e -o ../build/bench/bench ./bench && \
	  build/bench/bench report $(ARGS)

geo: programs  ## measure a cluster in three zones with delays between them; needs root (ARGS=-help)
	@$(INSTALL) iproute2
	@$(TOOLS) && go build -C e2e -o ../build/geo/geo ./geo && build/geo/geo -bin build/$(BUILD)/bin $(ARGS)

chaos: test-deps  ## faults on real servers under load: MINUTES=10 SEED=n, or SCENARIO=name ROUNDS=n (ARGS=--help)
	@$(call compile,$(BUILD),$(PROGRAMS) tikv_fault check-list-append)
	@$(TOOLS) && go build -C e2e -o ../build/chaos/chaos ./process/chaos && \
	  build/chaos/chaos --bin build/$(BUILD)/bin --out build/chaos/chaos.html $(if $(MINUTES),--minutes $(MINUTES)) \
	  $(if $(SEED),--seed $(SEED)) $(if $(SCENARIO),--scenario $(SCENARIO)) $(if $(ROUNDS),--rounds $(ROUNDS)) \
	  $(if $(WITH_PYTHON),--load txn --python "$$(e2e/bindings/environment) e2e/bindings/chaos_client.py") $(ARGS)

lint: test-deps  ## check formatting and repository rules, and run the linters
	@$(INSTALL) clang-format clang-tidy-22 python3 python3-venv shellcheck
	@$(TOOLS) && e2e/tidy/check

fmt:  ## format the C++ sources in place
	@$(INSTALL) clang-format
	@git ls-files '*.c' '*.cc' '*.h' | xargs clang-format -i

generate-docs: deps  ## rewrite the servers' settings references in docs/reference
	@$(call compile,$(BUILD),tikv-server pd-server)
# By way of build/, so that a server that fails leaves the pages as they were.
	@build/$(BUILD)/bin/tikv-server --config-info markdown >build/configuration-store.md
	@build/$(BUILD)/bin/pd-server --config-info markdown >build/configuration-pd.md
	@mv build/configuration-store.md build/configuration-pd.md docs/reference/

generate-charts:  ## rewrite the dashboards, the cluster chart's list of fields and the charts' expected output
	@$(INSTALL) python3
	@deploy/grafana/render
	@$(TOOLS) && go test -C e2e -count=1 ./k8s -run 'TestChartsKnowTheFields|TestChartsRender' -update

client:  ## build only the C library and the C++ driver
	@$(INSTALL) client/deps.txt
	@$(call compile,client,all)

install-client: client  ## install those to PREFIX=/usr/local
	@cmake --install build/client --prefix $(PREFIX) >build/install.log || { cat build/install.log; exit 1; }
	@[ ! -w /etc/ld.so.cache ] || ldconfig
	@echo "Installed the libraries to $(PREFIX)."

wheel:  ## the Python package with all its libraries, in build/wheel
	@$(INSTALL) client/deps.txt python3-dev python3-venv
	@client/python/build-wheel

install: programs operator install-client  ## the programs, the C library and the C++ driver to PREFIX=/usr/local
	@cmake --install build/$(BUILD) --component programs --prefix $(PREFIX) >build/install.log || { cat build/install.log; exit 1; }
	@echo "Installed the programs to $(PREFIX)."

package:  ## a .deb and a tarball of the programs and libraries, in build/optimized/packages
	@$(MAKE) --no-print-directory programs operator BUILD=$(BUILD)
	@$(call compile,$(if $(filter optimized,$(BUILD)),client,$(BUILD)),libtikv)
	@$(INSTALL) file deploy/packages.txt
	@cd build/$(BUILD) && cpack

release:  ## build once, test those files, and pack them into build/dist; needs root, Helm and micromamba
	@deploy/release core faults backup upgrade arm64

clean:  ## remove build output
	@rm -rf build

.PHONY: $(shell sed -n 's/^\([a-z0-9-]*\):.*/\1/p' $(MAKEFILE_LIST))
# Targets share one build folder, and each uses all cores.
.NOTPARALLEL:
