# Images and Kubernetes; the Makefile includes this.  `push` has to work with the make 3.81 of macOS.
.PHONY: images push k8s-prerequisites k8s e2e-k8s e2e-k8s-smoke

WITH_ARM64 = $(filter-out 0,$(ARM64))

arm64:  ## cross-compile the programs and the operator into build/arm64/bin
	@$(INSTALL) cmake/arm64-packages.txt
	@$(MAKE) --no-print-directory programs operator BUILD=arm64

images: $(if $(WITH_ARM64),arm64)  ## OCI archives in build/images (ARM64=1 adds that platform), and kubectl-tikv; needs no Docker
	@$(MAKE) --no-print-directory programs operator BUILD=$(BUILD)
	@e2e/setup/install-packages deploy/packages.txt
	@deploy/images --bin build/$(BUILD)/bin --out build/images $(if $(WITH_ARM64),--arm64-bin build/arm64/bin)
	@echo "The kubectl plugin is build/$(BUILD)/bin/kubectl-tikv."

# The default of JOBS counts this machine's cores; the Dockerfile has its own, which also minds memory.
push:  ## build the images and push them and the charts to REGISTRY=host/path; works wherever Docker and Helm do
	@$(if $(filter file,$(origin JOBS)),unset JOBS;) deploy/push

# One recipe, so that the check comes first under `make -j` too.
k8s-prerequisites:
	@e2e/k8s/possible --advise
	@$(MAKE) --no-print-directory images

k8s: k8s-prerequisites  ## run a local three-node Kubernetes with these images until Ctrl-C; needs root
	@$(TOOLS) && go build -C e2e -o ../build/k8s-up ./k8s/up && \
	  PATH="$(CURDIR)/build/$(BUILD)/bin:$$PATH" exec e2e/k8s/run build/k8s-up -dir "$(CURDIR)/build/k8s" $(ARGS)

e2e-k8s: k8s-prerequisites  ## the tests on such a Kubernetes (select with ARGS='-run TestSmoke')
	@$(TOOLS) && K8S_TOOLS="$(if $(K8S_TESTS),,helm4 kube-router)" \
	  go test -C e2e -exec "$(CURDIR)/e2e/k8s/run" -count=1 -v -timeout 3h $(K8S_TESTS) ./k8s $(ARGS)

e2e-k8s-smoke: K8S_TESTS = -run 'Charts|Smoke'
e2e-k8s-smoke: e2e-k8s
