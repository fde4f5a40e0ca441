# Builds every image from source.  The targets are pd-server, tikv-server, tikv-ctl and tikv-operator:
#
#   docker build --target tikv-server --tag tikv-server .
#
# deploy/images decides which files an image has.  For `make images`, it also carries out the `FROM scratch`
# stages below without a container engine, so they may use only the instructions that it knows.
ARG BASE_IMAGE=docker.io/library/debian:12
ARG MICROMAMBA_IMAGE=docker.io/mambaorg/micromamba:2
# For the images' label, which cannot be read from the file VERSION.
ARG VERSION=0.3.0

FROM ${MICROMAMBA_IMAGE} AS micromamba

FROM ${BASE_IMAGE} AS build
WORKDIR /src
# Packages come first, so that a change of the sources does not install them again.
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY e2e/setup/install-compiler e2e/setup/install-packages e2e/setup/
RUN e2e/setup/install-compiler
COPY deps.txt ./
COPY operator/deps.txt operator/
COPY deploy/packages.txt deploy/
RUN e2e/setup/install-packages git make deps.txt operator/deps.txt deploy/packages.txt
COPY . .
# Compile jobs; by default, as many as the cores and the memory allow.
ARG JOBS=""
# `release` builds faster and needs no Go, but its programs are slower.
ARG BUILD=optimized
# RocksDB's source archive, as a path in the build context; by default, it is downloaded.
ARG ROCKSDB_ARCHIVE=""
# What --version names; by default, the checkout's HEAD.
ARG TIKV_COMMIT=""
# Of .git, the context has only the references, and git wants these folders before it reads them.
RUN --mount=type=cache,target=/root/.cache \
    mkdir -p .git/objects .git/refs; \
    make programs operator BUILD="$BUILD" JOBS="${JOBS:-$(deploy/compile-jobs)}" ${ROCKSDB_ARCHIVE:+"ROCKSDB_ARCHIVE=/src/$ROCKSDB_ARCHIVE"} && \
    deploy/images --files-only --bin "build/$BUILD/bin" --out /images && \
    rm -r build

# The Kubernetes operator, and kubectl-tikv.
FROM scratch AS tikv-operator
ARG VERSION
LABEL org.opencontainers.image.title="tikv-operator" org.opencontainers.image.licenses="Apache-2.0" org.opencontainers.image.version="${VERSION}"
COPY --from=build /images/tikv-operator/rootfs/ /
USER 65532:65532
ENTRYPOINT ["/usr/bin/tikv-operator"]

# The command line, for a pod beside the cluster: kubectl run, kubectl exec.
FROM scratch AS tikv-ctl
ARG VERSION
LABEL org.opencontainers.image.title="tikv-ctl" org.opencontainers.image.licenses="Apache-2.0" org.opencontainers.image.version="${VERSION}"
COPY --from=build /images/tikv-ctl/rootfs/ /
USER 65532:65532
ENTRYPOINT ["/usr/bin/tikv-ctl"]

# A placement driver: clients on 2379, other members on 2380.
FROM scratch AS pd-server
ARG VERSION
LABEL org.opencontainers.image.title="pd-server" org.opencontainers.image.licenses="Apache-2.0" org.opencontainers.image.version="${VERSION}"
COPY --from=build /images/pd-server/rootfs/ /
COPY --from=build --chown=65532:65532 /images/pd-server/data/ /data/
USER 65532:65532
WORKDIR /data
EXPOSE 2379 2380
ENTRYPOINT ["/usr/bin/pd-server"]

# A store: gRPC on 20160, status and metrics on 20180.
FROM scratch AS tikv-server
ARG VERSION
LABEL org.opencontainers.image.title="tikv-server" org.opencontainers.image.licenses="Apache-2.0" org.opencontainers.image.version="${VERSION}"
COPY --from=build /images/tikv-server/rootfs/ /
COPY --from=build --chown=65532:65532 /images/tikv-server/data/ /data/
USER 65532:65532
WORKDIR /data
EXPOSE 20160 20180
ENTRYPOINT ["/usr/bin/tikv-server"]
