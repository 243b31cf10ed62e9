"""Elasticsearch, OpenSearch, HDFS and MinIO on loopback, without security or telemetry. Each can be killed and started again."""

import contextlib
import io
import json
import os
import shutil
import signal
import subprocess
import time
import urllib.parse
import urllib.request
from xml.etree import ElementTree

from tests.harness import downloads
from tests.harness.databases.postgres import UNPRIVILEGED, unprivileged_folder
from tests.harness.servers import Process, free_ports
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until

# The servers have their own process groups, so a signal to ours must still run the cleanup.
signal.signal(signal.SIGTERM, signal.default_int_handler)


def avro_records(content):
    """As Apache Avro's Python library reads them."""
    downloads.make_importable("avro")
    from avro import datafile, io as avro_io
    return list(datafile.DataFileReader(io.BytesIO(content), avro_io.DatumReader()))


def parquet_file(content):
    """As pyarrow opens it."""
    downloads.make_importable("lake-readers")
    from pyarrow import parquet
    return parquet.ParquetFile(io.BytesIO(content), page_checksum_verification=True)


class Target(Http):
    def __init__(self, ports):
        self.folder, self.port, self.processes = unprivileged_folder(), free_ports(ports), []
        super().__init__(f"http://127.0.0.1:{self.port}")

    def launch(self, command, path, words=""):
        """In a process group of its own, because start scripts have children."""
        process = Process(["setsid", *command], f"{self.folder}/{len(self.processes)}.log")
        self.processes.append(process)

        def is_ready():
            assert process.process.poll() is None, process.output[-3000:]
            time.sleep(0.5)
            with contextlib.suppress(OSError):
                response = self.get(path)
                return response.status == 200 and words in response.text

        until(5 * PATIENCE, f"the start of {type(self).__name__}", is_ready)

    def kill(self):
        while self.processes:
            process = self.processes.pop()
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.process.pid, signal.SIGKILL)
            process.wait()

    def __enter__(self):
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.kill()
        shutil.rmtree(self.folder, ignore_errors=True)


class Search(Target):
    def __init__(self, product="elasticsearch"):
        super().__init__(2)
        self.product, package = product, downloads.installed(product)
        is_elastic = product == "elasticsearch"
        shutil.copytree(f"{package}/elasticsearch-{downloads.ELASTICSEARCH}" if is_elastic else f"{package}/libexec/opensearch", f"{self.folder}/home")
        os.makedirs(f"{self.folder}/home/plugins", exist_ok=True)
        settings = {"network.host": "127.0.0.1", "http.port": self.port, "transport.port": self.port + 1, "discovery.type": "single-node",
                    "cluster.routing.allocation.disk.threshold_enabled": False, "http.max_content_length": "2mb"}
        if is_elastic:
            settings |= dict.fromkeys(("xpack.security.enabled", "telemetry.metrics.enabled", "telemetry.tracing.enabled"), False)
        with open(f"{self.folder}/home/config/{product}.yml", "w", encoding="utf-8") as file:
            file.writelines(f"{key}: {json.dumps(value)}\n" for key, value in settings.items())
        if UNPRIVILEGED:
            subprocess.run(["chown", "-R", "nobody:nogroup", self.folder], check=True)
        java = os.path.realpath(shutil.which("java")).removesuffix("/bin/java") if is_elastic else f"{package}/lib/jvm"
        prefix = "ES" if is_elastic else "OPENSEARCH"
        self.environment = [f"HOME={self.folder}", f"{prefix}_JAVA_HOME={java}", f"{prefix}_TMPDIR={self.folder}",
                            f"{prefix}_JAVA_OPTS=-Xms512m -Xmx512m -XX:TieredStopAtLevel=1"]

    def start(self):
        self.launch([*UNPRIVILEGED, "env", "-C", self.folder, *self.environment, f"home/bin/{self.product}"],
                    "/_cluster/health?wait_for_status=yellow&timeout=1s")

    def sink(self):
        name = "io.confluent.connect.elasticsearch.Elasticsearch" if self.product == "elasticsearch" else "io.aiven.kafka.connect.opensearch.Opensearch"
        return {"connector.class": name + "SinkConnector", "connection.url": self.url, "behavior.on.null.values": "delete"}

    def documents(self, index):
        self.post(f"/{index}/_refresh")
        found, page = {}, self.post(f"/{index}/_search?scroll=1m", {"size": 5000, "sort": "_doc"}).json()
        while hits := page.get("hits", {}).get("hits"):
            found |= {hit["_id"]: hit["_source"] for hit in hits}
            page = self.post("/_search/scroll", {"scroll": "1m", "scroll_id": page["_scroll_id"]}).json()
        return found


class Hdfs(Target):
    def __init__(self):
        super().__init__(6)
        address = [f"127.0.0.1:{self.port + n}" for n in range(5)]
        settings = {"fs.defaultFS": f"hdfs://{address[1]}", "hadoop.tmp.dir": f"{self.folder}/data", "dfs.replication": 1,
                    "dfs.namenode.safemode.extension": 0, "dfs.namenode.http-address": address[0], "dfs.datanode.hostname": "127.0.0.1",
                    "dfs.datanode.http.address": address[2], "dfs.datanode.address": address[3], "dfs.datanode.ipc.address": address[4],
                    "dfs.datanode.http.internal-proxy.port": self.port + 5}
        for name in ("core", "hdfs"):
            with open(f"{self.folder}/{name}-site.xml", "w", encoding="utf-8") as file:
                file.write("<configuration>" + "".join(f"<property><name>{key}</name><value>{value}</value></property>" for key, value in settings.items())
                           + "</configuration>")
        for name in ("hdfs", "datanode", "static"):  # the servers need these folders, which the jars lack
            os.makedirs(f"{self.folder}/webapps/{name}")
        self.java = ["env", "-C", self.folder, "HADOOP_USER_NAME=hdfs", "java", "-Xmx512m", "-XX:TieredStopAtLevel=1", f"-Djava.io.tmpdir={self.folder}",
                     "-cp", f"{self.folder}:{downloads.installed('hdfs')}/libs/*"]
        subprocess.run([*self.java, "org.apache.hadoop.hdfs.server.namenode.NameNode", "-format", "-nonInteractive"], check=True, capture_output=True)

    def start(self):
        state = "/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState"
        self.launch([*self.java, "org.apache.hadoop.hdfs.server.namenode.NameNode"], state, "FSState")
        self.launch([*self.java, "org.apache.hadoop.hdfs.server.datanode.DataNode"], state, '"NumLiveDataNodes" : 1')

    def sink(self, kind):
        return {"connector.class": "io.confluent.connect.hdfs.HdfsSinkConnector", "hdfs.url": f"webhdfs://127.0.0.1:{self.port}", "hdfs.user.name": "hdfs",
                "format.class": f"io.confluent.connect.hdfs.{kind}.{kind.title()}Format"}

    def url_of(self, path, operation):
        return f"/webhdfs/v1/{urllib.parse.quote(path)}?user.name=hdfs&op={operation}"

    def paths(self, folder):
        entries = self.get(self.url_of(folder, "LISTSTATUS")).json().get("FileStatuses", {}).get("FileStatus", [])
        children = ((f"{folder}/{entry['pathSuffix']}", entry["type"]) for entry in entries)
        return [path for child, kind in children for path in (self.paths(child) if kind == "DIRECTORY" else [child])]

    def read(self, path):
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.url + self.url_of(path, "OPEN"), timeout=PATIENCE) as response:
            return response.read()


class Minio(Target):
    KEY, SECRET = "highwater", "highwater-test"

    def __init__(self):
        super().__init__(1)

    def start(self):
        self.launch(["env", "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off", "MINIO_BROWSER=off", "MINIO_SITE_REGION=us-east-1", f"HOME={self.folder}",
                     f"MINIO_ROOT_USER={self.KEY}", f"MINIO_ROOT_PASSWORD={self.SECRET}", f"{downloads.installed('minio')}/bin/minio", "server", "--quiet",
                     "--address", f"127.0.0.1:{self.port}", f"{self.folder}/data"], "/minio/health/cluster")
        if not os.path.exists(f"{self.folder}/data/bucket"):
            self.signed("", "-X", "PUT")

    def signed(self, target, *options):
        """curl signs the query as given, so it must be sorted and encoded."""
        return subprocess.run(["curl", "-sS", "--fail-with-body", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{self.KEY}:{self.SECRET}",
                               *options, f"{self.url}/bucket{target}"], check=True, capture_output=True, timeout=PATIENCE).stdout

    def temporary_keys(self, *actions):
        """The id, secret and session token of credentials that allow only these actions."""
        policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": actions, "Resource": ["arn:aws:s3:::*"]}]}
        form = urllib.parse.urlencode({"Action": "AssumeRole", "Version": "2011-06-15", "Policy": json.dumps(policy)})
        xml = ElementTree.fromstring(subprocess.run(
            ["curl", "-sS", "--fail-with-body", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:sts", "-u", f"{self.KEY}:{self.SECRET}",
             "-d", form, self.url + "/"], check=True, capture_output=True, timeout=PATIENCE).stdout)
        return [xml.findtext(".//{*}" + tag) for tag in ("AccessKeyId", "SecretAccessKey", "SessionToken")]

    def sink(self, kind):
        return {"connector.class": "io.confluent.connect.s3.S3SinkConnector", "store.url": self.url, "s3.bucket.name": "bucket", "s3.region": "us-east-1",
                "aws.access.key.id": self.KEY, "aws.secret.access.key": self.SECRET, "format.class": f"io.confluent.connect.s3.format.{kind}.{kind.title()}Format"}

    def paths(self, folder):
        found = []
        while True:
            query = urllib.parse.urlencode({"list-type": 2, "prefix": folder + "/", "start-after": found[-1] if found else ""}, quote_via=urllib.parse.quote)
            page = [element.text for element in ElementTree.fromstring(self.signed("?" + query)).findall(".//{*}Key")]
            if not page:
                return found
            found += page

    def read(self, path, *options):
        return self.signed("/" + urllib.parse.quote(path), *options)
