"""Downloads the servers and libraries of tests and benchmarks, once. HIGHWATER_PEERS names the cache folder.

The search servers run as `nobody` when root starts them, so that user must be able to reach the folder.
"""

import glob
import os
import shutil
import subprocess
import sys
import tempfile

CACHE = os.environ.get("HIGHWATER_PEERS") or os.path.join(tempfile.gettempdir(), "highwater-peers")
ELASTICSEARCH = "8.17.0"
DEBEZIUM = "3.2.0.Final"
KEYCLOAK = "26.4.7"
ICEBERG = "1.10.1"
DUCKDB = "1.5.5"
FLINK = "2.2.0"


def maven(folder, *artifacts):
    tags = ("groupId", "artifactId", "version", "classifier")
    dependencies = "".join("<dependency>" + "".join(f"<{tag}>{part}</{tag}>" for tag, part in zip(tags, artifact.split(":"))) + "</dependency>"
                           for artifact in artifacts)
    os.makedirs(folder)
    with open(f"{folder}/pom.xml", "w", encoding="utf-8") as file:
        file.write("<project><modelVersion>4.0.0</modelVersion><groupId>peer</groupId><artifactId>peer</artifactId><version>1</version>"
                   f"<dependencies>{dependencies}</dependencies></project>")
    subprocess.run(["mvn", "-q", "-B", "-f", f"{folder}/pom.xml", "dependency:copy-dependencies", "-DincludeScope=runtime",
                    f"-DoutputDirectory={folder}/libs"], check=True)


def conda(folder, *packages):
    subprocess.run(["micromamba", "create", "-q", "-y", "-p", folder, "-c", "conda-forge", *packages], check=True)


def pip(folder, *packages):
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--target", folder, *packages], check=True)


def debezium(folder, *connectors, release=DEBEZIUM):
    maven(folder, *(f"io.debezium:debezium-connector-{name}:{release}" for name in connectors))
    for name in ("annotations", "core", "databind"):  # these conflict with the worker's
        os.remove(*glob.glob(f"{folder}/libs/jackson-{name}-*.jar"))


def elasticsearch(folder):
    artifact = f"org.elasticsearch.distribution.integ-test-zip:elasticsearch:{ELASTICSEARCH}:zip"
    subprocess.run(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={folder}"], check=True, cwd=CACHE)
    subprocess.run(["unzip", "-q", *glob.glob(f"{folder}/*.zip"), "-d", folder], check=True)


def keycloak(folder):
    artifact = f"org.keycloak:keycloak-quarkus-dist:{KEYCLOAK}:tar.gz"
    subprocess.run(["mvn", "-q", "-B", "dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={folder}"], check=True, cwd=CACHE)
    subprocess.run(["tar", "-xf", *glob.glob(f"{folder}/*.tar.gz"), "--strip-components=1", "-C", folder], check=True)
    subprocess.run([f"{folder}/bin/kc.sh", "build", "--db=dev-file"], check=True)


def iceberg_catalog(folder):
    maven(folder, f"org.apache.iceberg:iceberg-open-api:{ICEBERG}:test-fixtures", f"org.apache.iceberg:iceberg-core:{ICEBERG}",
          f"org.apache.iceberg:iceberg-core:{ICEBERG}:tests", f"org.apache.iceberg:iceberg-aws:{ICEBERG}",
          f"org.apache.iceberg:iceberg-aws-bundle:{ICEBERG}", "org.xerial:sqlite-jdbc:3.50.3.0", "org.eclipse.jetty:jetty-servlet:11.0.26",
          "org.apache.hadoop:hadoop-client-api:3.4.1", "org.apache.hadoop:hadoop-client-runtime:3.4.1")


def flink(folder):
    modules = ("clients", "table-api-java-bridge", "table-runtime", "table-planner-loader", "json", "csv", "connector-base", "connector-files",
               "statebackend-rocksdb")
    maven(folder, *(f"org.apache.flink:flink-{name}:{FLINK}" for name in modules), "org.apache.flink:flink-sql-connector-kafka:5.0.0-2.2",
          "org.slf4j:slf4j-reload4j:1.7.36")


def flyway(folder):
    maven(folder, *(f"org.flywaydb:flyway-{name}:11.14.1" for name in ("core", "database-postgresql", "mysql")), "org.postgresql:postgresql:42.7.7",
          "com.mysql:mysql-connector-j:9.4.0")


def lake_readers(folder):
    pip(folder, "pyarrow", "pyiceberg[pyiceberg-core]==0.12.*", "pytz", f"duckdb=={DUCKDB}",
        *(f"duckdb-extension-{name}=={DUCKDB}" for name in ("iceberg", "avro", "httpfs")))


def npm(folder, *packages):
    subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--ignore-scripts", "--prefix", folder, *packages], check=True)


def go(folder, package):
    """Without optimization, which takes longer than the tests."""
    subprocess.run(["go", "install", "-gcflags=all=-N -l", package], check=True, cwd=CACHE, env=os.environ | {"GOBIN": folder, "CGO_ENABLED": "0"})


INSTALLERS = {
    "azurite": lambda folder: npm(folder, "azurite@3.35.0"),
    "fake-gcs-server": lambda folder: go(folder, "github.com/fsouza/fake-gcs-server@v1.56.1"),
    "minio": lambda folder: conda(folder, "minio-server=2025.01.20.14.49.07"),
    "elasticsearch": elasticsearch,
    "keycloak": keycloak,
    "hdfs": lambda folder: maven(folder, *(f"org.apache.hadoop:hadoop-{name}:3.5.0" for name in ("common", "hdfs", "hdfs-client"))),
    "debezium": lambda folder: debezium(folder, "postgres", "jdbc"),
    "debezium-mysql": lambda folder: debezium(folder, "mysql", "mariadb"),
    "debezium-2.7": lambda folder: debezium(folder, "postgres", "mysql", "jdbc", release="2.7.0.Final"),
    "debezium-3.6": lambda folder: debezium(folder, "postgres", "mysql", "mariadb", release="3.6.1.Final"),
    "connect-3.7": lambda folder: maven(folder, *(f"org.apache.kafka:connect-{name}:3.7.2" for name in ("runtime", "file")), "org.slf4j:slf4j-reload4j:1.7.36"),
    "mysql": lambda folder: conda(folder, "mysql-server=8.4"),
    "mysql-5.7": lambda folder: conda(folder, "mysql=5.7.20"),
    "mysql-8.0": lambda folder: conda(folder, "mysql-server=8.0"),
    "mysql-9.6": lambda folder: conda(folder, "mysql-server=9.6"),
    "postgres-18": lambda folder: conda(folder, "postgresql=18", "pgvector"),
    "iceberg-catalog": iceberg_catalog,
    "lake-readers": lake_readers,
    "botocore": lambda folder: pip(folder, "botocore"),
    "spark": lambda folder: maven(folder, "org.apache.spark:spark-sql_2.12:3.5.7", f"org.apache.iceberg:iceberg-spark-runtime-3.5_2.12:{ICEBERG}"),
    "duckdb-cli": lambda folder: pip(folder, f"duckdb-cli=={DUCKDB}"),
    "duckdb": lambda folder: pip(folder, f"duckdb=={DUCKDB}"),
    "duckdb-tpch": lambda folder: pip(folder, f"duckdb=={DUCKDB}", f"duckdb-extension-tpch=={DUCKDB}"),
    "confluent-kafka": lambda folder: pip(folder, "confluent-kafka==2.16.2"),
    "flink": flink,
    "flink-1.20": lambda folder: maven(folder, *(f"org.apache.flink:flink-{name}:1.20.1" for name in ("clients", "streaming-java", "connector-base")),
                                       "org.apache.flink:flink-connector-kafka:3.4.0-1.20", "org.slf4j:slf4j-reload4j:1.7.36"),
    "kafka-2.8": lambda folder: maven(folder, "org.apache.kafka:kafka-clients:2.8.2", "org.slf4j:slf4j-reload4j:1.7.36"),
    "kafka-3.9": lambda folder: maven(folder, "org.apache.kafka:kafka-streams:3.9.2", "org.slf4j:slf4j-reload4j:1.7.36"),
    "kafka-3.9-server": lambda folder: maven(folder, "org.apache.kafka:kafka_2.13:3.9.2", "org.slf4j:slf4j-reload4j:1.7.36",
                                             "io.prometheus.jmx:jmx_prometheus_javaagent:1.0.1"),
    "kafka-node": lambda folder: npm(folder, "kafka-node@5.0.0"),
    "kafka-4.4": lambda folder: maven(folder, "org.apache.kafka:kafka-clients:4.4.0", "org.slf4j:slf4j-reload4j:1.7.36"),
    "kafkajs": lambda folder: npm(folder, "kafkajs@2.2.4"),
    "django": lambda folder: pip(folder, "django==5.2.*", "psycopg[binary]==3.2.*", "pymysql==1.1.*"),
    "postgres-drivers": lambda folder: pip(folder, "psycopg[binary]==3.3.*", "psycopg2-binary==2.9.*", "sqlalchemy==2.1.*", "pandas==3.1.*"),
    "postgres-tools": lambda folder: pip(folder, "asyncpg==0.32.*", "pgcli==4.7.*", "psycopg[binary]==3.3.*", "polars==2.2.*", "connectorx==0.4.*",
                                         "adbc-driver-postgresql==1.*", "pyarrow", "pyodbc==5.*"),
    "dbt": lambda folder: pip(folder, "dbt-core==1.11.*", "dbt-postgres==1.11.*"),
    "sequelize": lambda folder: npm(folder, "sequelize@6.37.8", "pg@8.16.3"),
    "pgjdbc": lambda folder: maven(folder, "org.postgresql:postgresql:42.7.7"),
    "node-postgres": lambda folder: npm(folder, "pg@8.16.3"),
    "flyway": flyway,
    "avro": lambda folder: pip(folder, "avro==1.12.0"),
    "opensearch": lambda folder: conda(folder, "opensearch=3.5.0"),
    "testcontainers-java": lambda folder: maven(folder, "org.testcontainers:testcontainers-kafka:2.0.5", "org.apache.kafka:kafka-clients:4.4.0"),
    # It imports packaging without depending on it.
    "testcontainers-python": lambda folder: pip(folder, "testcontainers==4.15.0", "packaging", "confluent-kafka==2.16.2"),
    # Version 12.2 returns before the broker listens.
    "testcontainers-node": lambda folder: npm(folder, "@testcontainers/kafka@11.14.0", "kafkajs@2.2.4"),
}


def installed(name):
    """The folder of the package."""
    folder = os.path.join(CACHE, name)
    if not os.path.exists(f"{folder}/.complete"):
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(CACHE, exist_ok=True)
        INSTALLERS[name](folder)
        open(f"{folder}/.complete", "w", encoding="utf-8").close()
    return folder


def make_importable(name: str, first: bool = False) -> str:
    """Returns the folder of these Python packages. With `first`, they take precedence over those of the system."""
    folder = installed(name)
    if folder not in sys.path:
        sys.path.insert(0 if first else len(sys.path), folder)
    return folder


if __name__ == "__main__":
    not_for_connectors = ("azurite", "fake-gcs-server", "keycloak", "duckdb", "duckdb-tpch", "flink", "flink-1.20", "kafka-2.8", "kafka-3.9", "kafka-4.4", "kafkajs",
                          "kafka-3.9-server", "kafka-node", "postgres-drivers", "postgres-tools", "dbt", "sequelize", "pgjdbc", "node-postgres",
                          "testcontainers-java", "testcontainers-python", "testcontainers-node")
    for package in sys.argv[1:] or [name for name in INSTALLERS if name not in not_for_connectors]:
        installed(package)
