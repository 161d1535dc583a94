# An image that serves the graph on its volume, or runs any other command of sluice (docs/start/container.md).
# BASE must be Debian 12, whose names the packages below have.
ARG BASE=debian:12-slim

# This stage copies only the scripts, so that a change of the source does not fetch everything again.
FROM ${BASE} AS tools
WORKDIR /source
COPY scripts scripts
COPY .python-version .
RUN scripts/setup --build

FROM tools AS build
COPY . .
RUN make install DESTDIR=/staged && install packaging/sluice-container /staged/usr/local/bin && \
    cd /staged/usr/local && strip bin/sluice && rm -r include lib/libsluice.* lib/cmake lib/pkgconfig lib/systemd share/man

FROM ${BASE}
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates tini tzdata \
        libcjson1 libcurl4 libedit2 libexpat1 libjemalloc2 liblz4-1 libmicrohttpd12 libpcre2-8-0 libssl3 \
        libstemmer0d libutf8proc2 libuuid1 libxxhash0 libzstd1 zlib1g && \
    apt-get clean && rm -rf /var/lib/apt/lists/* && \
    groupadd --gid 10001 sluice && useradd --uid 10001 --gid sluice --create-home sluice && \
    install -d -o sluice -g sluice /data
COPY --from=build /staged/usr/local /usr/local
# A number, so that Kubernetes can tell that it is not root.
USER 10001:10001
WORKDIR /data
VOLUME /data
# Published ports do not lead to the container's loopback address.
ENV SLUICE_LISTEN=0.0.0.0 SLUICE_BOLT_PORT=7687 SLUICE_HTTP_PORT=8080
EXPOSE 7687 8080
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["sluice-container", "health"]
# As process 1, sluice would have to reap orphans, and the kernel would drop each signal that a command does not handle.
ENTRYPOINT ["tini", "-s", "--", "sluice-container"]
