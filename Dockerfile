# The image of the server, the operator, etcdctl and etcdutl. It runs as user 65532 or any other, on
# a read-only root file system, and has no shell. It takes the commands of etcd's image, as
# docs/docker.md shows.
#
#   docker build -t quoin .
#   docker buildx build --platform linux/amd64,linux/arm64 ...
#
# A build for another architecture needs no emulator, because it runs none of the target's programs.
# If npm uses a mirror or your own CA, pass these two files. Neither is copied into the image:
#
#   docker build --secret id=npmrc,src=$HOME/.npmrc --secret id=ca,src=/path/to/ca.crt ...

ARG RUN_BASE=gcr.io/distroless/cc-debian13:nonroot

FROM --platform=$BUILDPLATFORM docker.io/library/node:26-trixie-slim AS build
WORKDIR /build

# Install the packages to bundle. This step is the same for every target.
COPY package.json package-lock.json .npmrc ./
RUN --mount=type=cache,target=/root/.npm \
    --mount=type=secret,id=npmrc,target=/root/.npmrc --mount=type=secret,id=ca \
    set -eu; \
    if [ -e /run/secrets/ca ]; then export NODE_EXTRA_CA_CERTS=/run/secrets/ca; fi; \
    npm ci --ignore-scripts

# Node needs libatomic, which the runtime image lacks. Scanners and the release's SBOM
# read the package's version from status.d.
ARG TARGETARCH
RUN set -eu; \
    case $TARGETARCH in \
      amd64) triple=x86_64-linux-gnu ;; \
      arm64) triple=aarch64-linux-gnu ;; \
      *) echo "no build for $TARGETARCH" >&2; exit 1 ;; \
    esac; \
    mkdir -p /out/lib /out/status.d; \
    if ! dpkg-query -s libatomic1:$TARGETARCH >/out/status.d/libatomic1 2>/dev/null; then \
      dpkg --add-architecture $TARGETARCH; \
      apt-get update -q; \
      cd /tmp; \
      apt-get download libatomic1:$TARGETARCH; \
      dpkg-deb -x libatomic1_*.deb /; \
      dpkg-deb -f libatomic1_*.deb >/out/status.d/libatomic1; \
    fi; \
    cp -L /usr/lib/$triple/libatomic.so.1 /out/lib/

# Install what cannot be bundled: the target's Node and native addons.
RUN --mount=type=cache,target=/root/.npm \
    --mount=type=secret,id=npmrc,target=/root/.npmrc --mount=type=secret,id=ca \
    set -eu; \
    if [ -e /run/secrets/ca ]; then export NODE_EXTRA_CA_CERTS=/run/secrets/ca; fi; \
    cpu=$TARGETARCH; if [ $cpu = amd64 ]; then cpu=x64; fi; \
    mkdir /quoin; \
    cp package.json package-lock.json .npmrc /quoin/; \
    cd /quoin; \
    npm pkg delete devDependencies scripts version; \
    for name in $(node -p 'Object.keys(require("./package.json").dependencies).join(" ")'); do \
      case $name in rocksdb-native | koffi | @node-rs/*) ;; *) npm pkg delete "dependencies.$name" ;; esac; \
    done; \
    npm install --ignore-scripts --os=linux --cpu=$cpu --libc=glibc; \
    mv node_modules/node-linux-$cpu/bin/node /out/node; \
    mv node_modules/node-linux-$cpu/LICENSE /out/node.LICENSE; \
    rm -r node_modules/node-linux-$cpu node_modules/.bin package-lock.json .npmrc; \
    (cd node_modules/koffi; rm -r doc vendor); \
    find node_modules -path '*/prebuilds/*' -prune -type d ! -name linux-$cpu -exec rm -r {} +; \
    find node_modules -type f \( -name '*.d.ts' -o -name '*.map' -o -name '*.bare' -o -name '*.md' \
      -o -name '*.cc' \) -delete

# The bundle starts in a third of the time that the separate source files take.
COPY tsconfig.json ./
COPY src src
COPY tools/bundle tools/bundle
RUN set -eu; \
    node tools/bundle/notices/cli.ts /quoin/licenses; \
    npm run bundle -- --outdir=/quoin/dist/bin; \
    cd /quoin; \
    if [ $TARGETARCH != "$(dpkg --print-architecture)" ]; then rm dist/bin/*-program.cache; fi; \
    for main in quoin.js etcdctl.cjs; do \
      { echo '#!/usr/local/bin/node'; cat dist/bin/$main; } >main; \
      mv main dist/bin/$main; \
      chmod 755 dist/bin/$main; \
    done; \
    mkdir /out/bin; \
    for name in quoin etcd etcdutl; do ln -s /quoin/dist/bin/quoin.js /out/bin/$name; done; \
    ln -s /quoin/dist/bin/etcdctl.cjs /out/bin/etcdctl

# Run each program once as the image's user, so that V8's code cache makes later starts faster.
# An image for another architecture has no such cache, because its Node cannot run here.
ENV NODE_COMPILE_CACHE=/quoin/cache
RUN set -eu; \
    install -d -o 65532 /quoin/cache; \
    if [ $TARGETARCH = "$(dpkg --print-architecture)" ]; then \
      for program in "server --version" "ctl version" "util version" "backup --help" "operator --help"; do \
        setpriv --reuid=65532 --regid=65532 --clear-groups \
          env -u NODE_EXTRA_CA_CERTS /out/node /quoin/dist/bin/quoin.js $program >/dev/null; \
      done; \
      setpriv --reuid=65532 --regid=65532 --clear-groups /out/node /quoin/dist/bin/quoin.js \
        ctl get nobody-listens --endpoints=127.0.0.1:1 --command-timeout=1ms 2>/dev/null || true; \
    fi

# The base image's working directory is closed to all users but 65532. Some container runtimes then
# refuse to start any other.
RUN install -d -m 755 /out/home/nonroot

# A new named volume gets the owner of the folder that it covers, so the usual paths belong to the
# image's user. etcd's image works in /var/lib/etcd, where a member without --data-dir keeps its data.
# The link makes a volume at that path cover this image's working directory.
RUN set -eu; \
    mkdir -p /out/volumes/var/lib; \
    cd /out/volumes; \
    install -d -o 65532 -g 65532 backups data etcd etcd-data var/etcd; \
    ln -s ../../home/nonroot var/lib/etcd

# Without --platform, buildah 1.28 would keep the platform of the previous stage.
FROM --platform=$TARGETPLATFORM $RUN_BASE
COPY --from=build /out/lib/ /usr/lib/
COPY --from=build /out/status.d/ /var/lib/dpkg/status.d/
COPY --from=build /out/node /usr/local/bin/node
COPY --from=build /out/node.LICENSE /usr/local/share/licenses/node
COPY --from=build /quoin/node_modules /quoin/node_modules
COPY --from=build /quoin/package.json /quoin/package.json
COPY --from=build /quoin/licenses /quoin/licenses
COPY --from=build /quoin/dist /quoin/dist
COPY --from=build /quoin/cache /quoin/cache
COPY --from=build /out/bin/ /usr/local/bin/
COPY --from=build --chown=65532:65532 /out/home/ /home/
COPY --from=build /out/volumes/ /
WORKDIR /home/nonroot
COPY LICENSE /quoin/LICENSE
# bin/quoin gives the reasons for these settings.
ENV UV_THREADPOOL_SIZE=32 NODE_COMPILE_CACHE=/quoin/cache \
    MALLOC_ARENA_MAX=2 MALLOC_MMAP_THRESHOLD_=131072 MALLOC_TRIM_THRESHOLD_=131072
# A release adds its time, its commit and its addresses.
LABEL org.opencontainers.image.title=Quoin \
      org.opencontainers.image.description="An etcd-compatible store, its tools and its Kubernetes operator" \
      org.opencontainers.image.licenses=Apache-2.0 \
      org.opencontainers.image.version=0.17.0
USER 65532:65532
EXPOSE 2379 2380 2381
ENTRYPOINT ["/usr/local/bin/quoin"]
CMD ["etcd"]
