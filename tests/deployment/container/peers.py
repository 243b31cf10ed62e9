"""The programs that run beside the image. As a command, it fetches them, which must happen outside the engine's namespaces.

No registry is used, so the other images are made here from Debian's packages and Apache's jars, with the paths of the originals."""

import functools
import shutil
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path

from tests.deployment.container.docker import attempt, docker
from tests.harness.downloads import installed
from tests.harness.paths import JARS_SCRIPT, ROOT

HERE = Path(__file__).parent
LIBRARIES = HERE / "libraries"
GO_PROGRAM = ROOT / "build/container/testcontainers-go"
TOOLS = {"java": ("java", "javac", "mvn"), "go": ("go",), "python": (), "node": ("node", "npm")}


def can_run(language: str) -> bool:
    return all(map(shutil.which, TOOLS[language]))


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def debian_archive() -> str:
    return output_of(HERE / "base_image.sh", "postgresql", "prometheus", "openjdk-21-jre-headless")


def apache_jars() -> Path:
    return Path(output_of(JARS_SCRIPT, "4.3"))


def build_image(name: str, steps: str, folders: Mapping[str, Path] | None = None) -> None:
    if attempt("image", "inspect", "peers").returncode != 0:
        docker("import", debian_archive(), "peers")
    with tempfile.TemporaryDirectory() as context:
        for target, folder in (folders or {}).items():
            shutil.copytree(folder, Path(context, target))
        Path(context, "Dockerfile").write_text(f"FROM peers\n{steps}")
        docker("build", "--network=none", "--force-rm", "--tag", name, context)


@functools.cache
def postgres_image() -> str:
    """Its user `postgres` has the password `secret`."""
    build_image("postgres", """
USER postgres
ENV PATH=/usr/lib/postgresql/17/bin:/usr/bin PGDATA=/var/lib/postgresql/data
RUN echo secret > /tmp/password && initdb -E UTF8 --locale=C --pwfile=/tmp/password --auth-local=trust --auth-host=scram-sha-256 --no-sync \\
 && echo 'host all all all scram-sha-256' >> $PGDATA/pg_hba.conf
STOPSIGNAL SIGINT
HEALTHCHECK --interval=2s --start-period=2m CMD pg_isready
CMD ["postgres", "--listen_addresses=*", "--wal_level=logical"]
""")
    return "postgres"


def make_prometheus(name: str) -> None:
    build_image(name, 'USER nobody\nCMD ["prometheus", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/tmp/data"]')


def make_apache_worker(name: str) -> None:
    """Maven has the jars, but not the scripts."""
    build_image(name, """
COPY libs /opt/kafka/libs
RUN mkdir /opt/kafka/bin && cd /opt/kafka/bin \\
 && printf '#!/bin/sh\\nexec java -cp "/opt/kafka/libs/*" org.apache.kafka.connect.cli.ConnectDistributed "$@"' > connect-distributed.sh \\
 && chmod 755 connect-distributed.sh
USER 1000
""", {"libs": apache_jars()})


def fetch() -> None:
    debian_archive()
    for language in filter(can_run, TOOLS):
        if language == "go":
            # Optimization would take longer than the test.
            subprocess.run(["go", "build", "-mod=readonly", "-buildvcs=false", "-gcflags=all=-N -l", "-o", GO_PROGRAM], cwd=LIBRARIES / "go", check=True)
        else:
            installed(f"testcontainers-{language}")
    if can_run("java"):
        apache_jars()


if __name__ == "__main__":
    fetch()
