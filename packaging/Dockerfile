# The container image: see docs/install/containers.md. `make image` builds it from build/dist/highwater, and
#   docker build -t highwater -f packaging/Dockerfile .
# compiles the source in a container first.
ARG BASE=debian:13-slim
# The stage that has /source/build/dist/highwater: compiled or prebuilt.
ARG SOURCE=compiled

FROM debian:12-slim AS compiled
RUN apt-get update && apt-get install -y --no-install-recommends git make
WORKDIR /source
COPY . .
RUN make dist

FROM scratch AS prebuilt
COPY . /source

FROM ${SOURCE} AS source

# The archive without what is for reading or for other machines. Debian 13 lacks time zones such as US/Eastern, so ours stay.
FROM ${BASE} AS product
COPY --from=source /source/build/dist/highwater /opt/highwater
RUN cd /opt/highwater && rm -r docs share/man share/helm share/monitoring share/bash-completion share/zsh SHA256SUMS ./*.md && gzip -n licenses/*.txt

# The usual collation of PostgreSQL, by which SQL orders its text.
FROM ${BASE} AS locale
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends locales \
 && localedef --no-archive -i en_US -f UTF-8 en_US.UTF-8

FROM ${BASE}
# Commands and health checks that were written for the other images use these programs, and expect sh to be bash.
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates curl ncat procps tzdata wget \
 && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb /var/cache/apt/*.bin /var/cache/debconf/*-old \
 && ln -sf bash /bin/sh
COPY --from=locale /usr/lib/locale/en_US.utf8 /usr/lib/locale/en_US.utf8
COPY --from=product /opt/highwater /opt/highwater
COPY packaging/*.properties /etc/highwater/
COPY packaging/container-entrypoint.sh /opt/highwater/libexec/
COPY packaging/container /opt/highwater/libexec/container
# The user has a number that volumes and Kubernetes (runAsNonRoot) can name. appuser is its name in the other images. Group 0 is that
# of a user who is given by number only.
RUN groupadd --gid 1000 highwater \
 && groupadd --gid 1000 --non-unique appuser \
 && useradd --uid 1000 --gid 1000 --home-dir /var/lib/highwater --shell /usr/sbin/nologin highwater \
 && useradd --uid 1000 --gid 1000 --non-unique --home-dir /home/appuser --shell /usr/sbin/nologin appuser \
 && chmod -R u=rwX,go=rX /opt/highwater/libexec /etc/highwater \
 && /opt/highwater/libexec/container/layout.sh \
 && set -- /var/lib/highwater /var/lib/kafka /bitnami /mnt/shared/config /etc/kafka /etc/confluent /home/appuser /opt/kafka \
 && chown -R 1000:0 "$@" \
 && chmod -R g+w "$@"
USER 1000:1000
WORKDIR /home/appuser
VOLUME /var/lib/highwater /var/lib/kafka/data
EXPOSE 9092 9404
HEALTHCHECK --interval=2s --timeout=5s --retries=15 --start-period=5m CMD ["/opt/highwater/libexec/container-entrypoint.sh", "--health"]
ENTRYPOINT ["/opt/highwater/libexec/container-entrypoint.sh"]
