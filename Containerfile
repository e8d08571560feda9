# An image with all holdfast tools, which runs paxosd by default. See docs/guide/containers.md.
# The tools are self-contained, so COPY --from can put them into any other image.

# Any image of Debian 13.
ARG BASE=docker.io/library/debian:13-slim
# Any image with micromamba, which downloads GCC 16.
ARG MICROMAMBA=docker.io/mambaorg/micromamba:2

FROM $MICROMAMBA AS compiler
USER root
COPY dev/deps/fetch-gcc /
RUN /fetch-gcc "/build/$(uname -m)/gcc"

FROM $BASE AS build
WORKDIR /src
COPY dev/release/build-static dev/release/
RUN dev/release/build-static libraries "$(uname -m)"
COPY --from=compiler /build/ /build/
COPY . .
RUN dev/release/build-static tools "$(uname -m)" && mv "/build/$(uname -m)/result" /result

FROM $BASE
# The user has a fixed ID, so that a volume stays accessible to later images.
# A minimal base has no useradd.
RUN apt-get update && \
    DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
        ca-certificates tzdata && \
    apt-get clean && rm -rf /var/lib/apt/lists/* && \
    echo 'paxosd:x:10001:' >>/etc/group && \
    echo 'paxosd:*:10001:10001::/var/lib/paxosd:/usr/sbin/nologin' >>/etc/passwd && \
    install -d -o paxosd -g paxosd -m 700 /var/lib/paxosd
COPY --from=build /result/bin/ /usr/bin/
COPY --from=build /result/doc/ /usr/share/doc/holdfast/

USER 10001:10001
VOLUME /var/lib/paxosd
EXPOSE 2379 2380
CMD ["paxosd", "--data", "/var/lib/paxosd"]
