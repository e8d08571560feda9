# An image with all holdfast tools, which runs paxosd by default. See docs/guide/container.md.

# Any image of Debian 13.
ARG BASE=docker.io/library/debian:13-slim

FROM $BASE AS build
WORKDIR /src
COPY dev/deps dev/deps
COPY dev/build dev/build
RUN dev/deps/packages --install build && apt-get install -y --no-install-recommends make
COPY . .
RUN make && strip build/bin/*

FROM $BASE
# The user has a fixed ID, so that a volume stays accessible to later images.
# A minimal base has no useradd.
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        libcurl4t64 libisal2 libllhttp9.2 \
        libnghttp2-14 libpq5 libprotobuf-c1 libsqlite3-0 libssl3t64 libunistring5 libuv1t64 \
        zlib1g && \
    apt-get clean && rm -rf /var/lib/apt/lists/* && \
    echo 'paxosd:x:10001:' >>/etc/group && \
    echo 'paxosd:*:10001:10001::/var/lib/paxosd:/usr/sbin/nologin' >>/etc/passwd && \
    install -d -o paxosd -g paxosd -m 700 /var/lib/paxosd
COPY --from=build /src/build/bin/ /usr/bin/

USER 10001:10001
VOLUME /var/lib/paxosd
EXPOSE 2379 2380
CMD ["paxosd", "--data", "/var/lib/paxosd"]
