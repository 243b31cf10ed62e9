# A container with one node: docker build -t highwater -f packaging/Dockerfile .
#   docker run -p 9092:9092 -v highwater:/var/lib/highwater highwater
# serves localhost:9092 and keeps its data in the volume. With a configuration of your own:
#   docker run -v ./server.properties:/etc/highwater/server.properties ... highwater server --format-empty /etc/highwater/server.properties
# It also takes the variables and mounts of the apache/kafka image: see docs/installation.md.
FROM debian:bookworm-slim AS build
RUN apt-get update && apt-get install -y --no-install-recommends git make
WORKDIR /source
COPY . .
RUN make deb

FROM debian:bookworm-slim
COPY --from=build /source/build/deb/highwater_*.deb /tmp/
# The user has a number that volumes and Kubernetes (runAsNonRoot) can name.
RUN groupadd --gid 1000 highwater \
 && useradd --uid 1000 --gid 1000 --home-dir /var/lib/highwater --shell /usr/sbin/nologin highwater \
 && apt-get update \
 && apt-get install -y --no-install-recommends systemd-standalone-sysusers ca-certificates libcurl4 libgssapi-krb5-2 libldap-2.5-0 /tmp/highwater_*.deb \
 && rm -rf /tmp/highwater_*.deb /var/lib/apt/lists/* \
 && install -d -o 1000 -g 1000 /var/lib/highwater
# The paths of Apache's image, which compose files use in volumes, commands and health checks.
COPY packaging/container-entrypoint.sh /etc/kafka/docker/run
RUN install -d -o 1000 -g 0 -m 775 /var/lib/kafka /var/lib/kafka/data /etc/kafka/secrets /mnt/shared/config \
 && install -d -m 1777 /opt/kafka/config \
 && ln -s /usr/bin /opt/kafka/bin
USER 1000:1000
VOLUME /var/lib/highwater /var/lib/kafka/data
EXPOSE 9092 9404
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m CMD ["/etc/kafka/docker/run", "--health"]
ENTRYPOINT ["/etc/kafka/docker/run"]
