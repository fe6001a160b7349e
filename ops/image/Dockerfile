# The image of a node. It needs BuildKit. In a checkout: docker build -f ops/image/Dockerfile -t chronik .
# "In a container" in docs/operations/production.md says how to run it.
# With --target development, the image that replaces Kafka in a compose file: docs/getting-started/compose.md.

# A Debian image with Node 26 and npm. If it is given, it replaces both of the next two.
ARG BASE
# It brings npm for the build.
ARG BUILDER=${BASE:-docker.io/library/node:26-trixie-slim}
# It brings the libraries for the image: the C library, libatomic, and MIT's Kerberos library.
ARG SYSTEM=${BASE:-docker.io/library/buildpack-deps:trixie}
# The system of the development image.
ARG DEBIAN=docker.io/library/debian:trixie-slim

# This stage has the platform that the image is for. Nothing runs in it, so a build for another processor needs no emulator.
FROM ${SYSTEM} AS system

FROM --platform=${BUILDPLATFORM} ${BUILDER} AS build
WORKDIR /build
# The packages are installed before the sources come, so that a change of those keeps them. There is nothing to prepare yet;
# the second COPY brings that script back.
COPY package.json package-lock.json .npmrc ./
RUN npm pkg delete scripts.prepare && npm ci
COPY . .
RUN node tools/run.mjs build
ARG TARGETARCH
# With true, the image can run SQL queries and the Iceberg writer: it gets DuckDB (100 MB) and a shell.
ARG SQL=false
RUN --mount=type=bind,from=system,target=/system node tools/image.mjs ${TARGETARCH} /system /image ${SQL}
RUN node tools/development-image.mjs /image/development

FROM ${DEBIAN} AS development
# What health checks and start scripts call. As in Confluent's image, sh is bash: scripts use /dev/tcp, and variables have hyphens.
RUN apt-get update && apt-get install --yes --no-install-recommends \
    curl iproute2 jq libatomic1 libgssapi-krb5-2 libstdc++6 net-tools netcat-openbsd openssl procps wget \
    && rm -rf /var/lib/apt/lists/* && ln -sf bash /usr/bin/sh
# The users of the images of Apache and Confluent, and of Bitnami, Debezium and Strimzi.
RUN useradd --uid 1000 --user-group --create-home --shell /bin/bash appuser \
    && useradd --uid 1001 --user-group --create-home --shell /bin/bash kafka
COPY --from=build /image/runtime/usr/bin/node /usr/bin/node
COPY --from=build /image/runtime/usr/share/doc/node /usr/share/doc/node
COPY --from=build /image/duckdb /
COPY --from=build /image/program/opt /opt
COPY --from=build /image/development /
# The legacy provider opens the PKCS#12 stores of Java 8 to 11, which are encrypted with RC2.
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    KAFKA_HOME=/opt/kafka \
    NODE_OPTIONS=--openssl-legacy-provider \
    CHRONIK_KAFKA_ENV=true \
    CHRONIK_DEFAULT_HTTP=:6092 \
    CHRONIK_REPLICATION_FACTOR_RAISE_TWO=true \
    CHRONIK_SQL_ENABLE=true
# It runs as root, because the volumes and secrets of compose files belong to the different users of Kafka's images.
# Its working directory is the root, because health checks call ./opt/kafka/bin/….
VOLUME /var/lib/chronik
EXPOSE 9092 6092
CMD ["/etc/kafka/docker/run"]

# The production image is the last stage, which makes it the default target.
FROM scratch
COPY --from=build /image/runtime /
COPY --from=build /image/sql /
COPY --from=build /image/program /
# The addresses to listen on stand in a file: as variables they would win over the file that somebody brings along.
ENV PATH=/usr/bin \
    CHRONIK_DEFAULT_DATA_DIR=/var/lib/chronik/chronik-data \
    CHRONIK_CONFIG=/etc/chronik/chronik.toml
USER 65534:65534
WORKDIR /var/lib/chronik
VOLUME /var/lib/chronik
EXPOSE 9092 6092
STOPSIGNAL SIGTERM
# There is no HEALTHCHECK: Swarm would end a node that only waits for the others. compose.yaml has one, for who waits for the node.
ENTRYPOINT ["chronik"]
CMD ["start"]
LABEL org.opencontainers.image.title="Chronik" \
      org.opencontainers.image.description="A Kafka-compatible event log that never loses an acknowledged message" \
      org.opencontainers.image.version="0.9.0" \
      org.opencontainers.image.licenses="Apache-2.0"
