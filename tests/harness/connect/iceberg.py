"""Apache Iceberg's REST catalog on loopback, and its tables as pyiceberg, DuckDB and Spark read them."""

import functools
import glob
import json
import os
import shutil
import subprocess
import tempfile

from tests.harness import downloads
from tests.harness.servers import Server, free_port
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE

SINK = "org.apache.iceberg.connect.IcebergSinkConnector"


def use_readers():
    """Makes pyarrow, pyiceberg and duckdb importable."""
    return downloads.make_importable("lake-readers", first=True)


class Catalog(Http):
    """Its state survives kill() and start(). Tables are in `warehouse`, which the worker's highwater.file.allowed.paths must name, or on `minio`."""

    def __init__(self, minio=None):
        self.folder, self.port, self.server = tempfile.mkdtemp(prefix="highwater-iceberg-"), free_port(), None
        super().__init__(f"http://127.0.0.1:{self.port}")
        self.warehouse = f"{self.folder}/warehouse"
        os.mkdir(self.warehouse)
        self.storage = {} if minio is None else {"s3.endpoint": minio.url, "s3.access-key-id": minio.KEY, "s3.secret-access-key": minio.SECRET,
                                                 "s3.path-style-access": "true", "client.region": "us-east-1"}
        self.properties = {"type": "jdbc", "uri": f"jdbc:sqlite:{self.folder}/catalog.db", "jdbc.schema-version": "V1", "clients": 1,
                           "warehouse": f"file://{self.warehouse}"}
        if minio is not None:
            self.properties |= self.storage | {"warehouse": "s3://bucket/warehouse", "io-impl": "org.apache.iceberg.aws.s3.S3FileIO"}
        self.class_path = f"{self.folder}:{downloads.installed('iceberg-catalog')}/libs/*"
        source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "IcebergCatalog.java")
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", self.class_path, "-d", self.folder, source], check=True, timeout=5 * PATIENCE)

    def start(self):
        java = ["java", "-Xmx384m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", f"-Djava.io.tmpdir={self.folder}", "-cp", self.class_path]
        self.server = Server([*java, "IcebergCatalog", str(self.port), *(f"{key}={value}" for key, value in self.properties.items())], self.port,
                             f"{self.folder}/catalog.log", 5 * PATIENCE)
        assert self.get("/v1/config").status == 200, self.server.output
        return self

    def kill(self):
        if self.server:
            self.server.kill()

    def __enter__(self):
        try:
            return self.start()
        except BaseException:
            self.__exit__()
            raise

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)

    def sink(self, *tables):
        """The settings of a connector that creates and evolves these tables, and commits quickly."""
        return {"connector.class": SINK, "iceberg.catalog.type": "rest", "iceberg.catalog.uri": self.url, "iceberg.tables": ",".join(tables),
                "iceberg.tables.auto-create-enabled": "true", "iceberg.tables.evolve-schema-enabled": "true",
                "iceberg.control.commit.interval-ms": 100} | {f"iceberg.catalog.{key}": value for key, value in self.storage.items()}

    @staticmethod
    def path(table):
        *namespace, name = table.split(".")
        return f"/v1/namespaces/{'%1F'.join(namespace)}/tables/{name}"

    def metadata(self, table):
        """None if the table does not exist."""
        response = self.get(self.path(table))
        assert response.status in (200, 404), response
        return response.json().get("metadata")

    def row_count(self, table, branch="main"):
        """According to the snapshot's summary, which is cheap to wait for."""
        metadata = self.metadata(table) or {"snapshots": [], "refs": {}}
        head = metadata["refs"].get(branch, {}).get("snapshot-id")
        return next((int(snapshot["summary"]["total-records"]) for snapshot in metadata["snapshots"] if snapshot["snapshot-id"] == head), 0)

    @functools.cached_property
    def pyiceberg(self):
        use_readers()
        from pyiceberg.catalog.rest import RestCatalog
        return RestCatalog("test", uri=self.url, **self.storage)

    @functools.cached_property
    def duckdb(self):
        folder = use_readers()
        import duckdb
        connection = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1, "extension_directory": self.folder})
        for name in ("avro", "httpfs", "iceberg"):
            connection.load_extension(*glob.glob(f"{folder}/duckdb_extension_{name}/extensions/*/*.duckdb_extension"))
        connection.execute("SET TimeZone = 'UTC'")
        if self.storage:
            connection.execute("CREATE SECRET (TYPE s3, KEY_ID ?, SECRET ?, ENDPOINT ?, URL_STYLE 'path', USE_SSL false, REGION 'us-east-1')",
                               [self.storage["s3.access-key-id"], self.storage["s3.secret-access-key"], self.storage["s3.endpoint"].removeprefix("http://")])
        return connection

    def pyiceberg_rows(self, table, row_filter="true"):
        return self.pyiceberg.load_table(table).scan(row_filter).to_arrow().to_pylist()

    def duckdb_rows(self, table, where="true"):
        location = self.get(self.path(table)).json()["metadata-location"].removeprefix("file://")
        result = self.duckdb.execute(f"SELECT * FROM iceberg_scan('{location}') WHERE {where}")
        names = [column[0] for column in result.description]
        return [dict(zip(names, row)) for row in result.fetchall()]


class Spark:
    """Has the tables of a Catalog on a file system in its catalog `lake`."""

    def __init__(self, catalog, seconds=30 * PATIENCE):
        settings = {"driver.host": "127.0.0.1", "driver.bindAddress": "127.0.0.1", "ui.enabled": "false", "local.dir": catalog.folder,
                    "sql.warehouse.dir": f"{catalog.folder}/spark", "sql.shuffle.partitions": 1, "sql.session.timeZone": "UTC",
                    "sql.codegen.wholeStage": "false", "sql.jsonGenerator.ignoreNullFields": "false",
                    "sql.extensions": "org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
                    "sql.catalog.lake": "org.apache.iceberg.spark.SparkCatalog", "sql.catalog.lake.type": "rest", "sql.catalog.lake.uri": catalog.url,
                    "sql.catalog.lake.cache-enabled": "false"}
        opened = [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in ("java.lang", "java.lang.invoke", "java.net", "java.nio", "java.util",
                                                                                 "sun.nio.ch", "sun.util.calendar")]
        self.log = f"{catalog.folder}/spark.log"
        self.command = ["timeout", str(seconds), "java", "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Duser.timezone=UTC", *opened,
                        f"-Djava.io.tmpdir={catalog.folder}", "-cp", f"{downloads.installed('spark')}/libs/*",
                        os.path.join(os.path.dirname(os.path.abspath(__file__)), "SparkSql.java"), *(f"spark.{key}={value}" for key, value in settings.items())]

    def __enter__(self):
        with open(self.log, "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, encoding="utf-8",
                                            env=os.environ | {"SPARK_LOCAL_IP": "127.0.0.1"})
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.communicate()

    def sql(self, statement):
        """The rows, as dictionaries of JSON values."""
        print(statement.replace("\n", " "), file=self.process.stdin, flush=True)
        result = json.loads(self.process.stdout.readline() or "null")
        with open(self.log, encoding="utf-8") as log:
            assert isinstance(result, list), result or log.read()[-3000:]
        return result

    def compact(self, table):
        return self.sql(f"CALL lake.system.rewrite_data_files(table => '{table}', options => map('rewrite-all', 'true'))")
