"""Elasticsearch, HTTP, S3 and HDFS servers that can inject errors, and the configurations of their sinks."""

import collections
import http.server
import json
import re
import threading
import time
import urllib.parse

from tests.harness.connect.connector_fixture import PLAIN

Request = collections.namedtuple("Request", "method target path query headers body time")


class Mock(http.server.ThreadingHTTPServer):
    """`faults` are (pattern of 'METHOD TARGET', response), each used once. A response is (status, body, headers), or a function of the request."""

    def __init__(self, respond, faults):
        super().__init__(("127.0.0.1", 0), Handler)
        self.respond, self.faults, self.requests = respond, list(faults), []
        self.url = f"http://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def seen(self, pattern):
        return [request for request in self.requests if re.search(pattern, f"{request.method} {request.target}")]

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    def serve(self):
        path, _, query = self.path.partition("?")
        request = Request(self.command, self.path, urllib.parse.unquote(path), dict(urllib.parse.parse_qsl(query, True)), self.headers,
                          self.rfile.read(int(self.headers["Content-Length"] or 0)), time.monotonic())
        self.server.requests.append(request)
        fault = next((fault for fault in self.server.faults if re.search(fault[0], f"{self.command} {self.path}")), None)
        if fault:
            self.server.faults.remove(fault)
        response = fault[1] if fault else self.server.respond
        response = response(request) if callable(response) else response
        if response is None:  # the connection breaks
            return
        status, body, headers = (*response, {})[:3]
        body = body if isinstance(body, bytes) else (body if isinstance(body, str) else json.dumps(body)).encode()
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body * (self.command != "HEAD"))

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve  # noqa: N815

    def log_message(self, *_):
        pass


def losing_response(respond):
    return lambda request: respond(request) and None


class Index:
    """Applies upserts. A document with "fail" gets that status, once if it is 429."""

    def __init__(self, max_bytes=1 << 20):
        self.documents, self.throttled, self.max_bytes = {}, set(), max_bytes

    def __call__(self, request):
        if request.path != "/_bulk":
            return 200, {}
        if len(request.body) > self.max_bytes:
            return 413, ""
        lines = [json.loads(line) for line in request.body.splitlines()]
        return 200, {"items": [{"update": self.apply(action["update"]["_id"], change["doc"])} for action, change in zip(lines[::2], lines[1::2])]}

    def apply(self, key, document):
        if "fail" in document and key not in self.throttled:
            self.throttled |= {key} if document["fail"] == 429 else set()
            return {"status": document["fail"], "error": {"type": "injected", "reason": "by the test"}}
        self.documents[key] = document["n"]
        return {"status": 200}


def s3_error(status, code):
    return status, f"<Error><Code>{code}</Code><Message>injected</Message><Token>hunter2</Token></Error>"


class Bucket:
    def __init__(self):
        self.files, self.uploads, self.started = {}, {}, 0
        self.metadata = {}  # by upload and by key

    def __call__(self, request):
        key, query = request.path.removeprefix("/bucket/"), request.query
        if "uploads" in query and request.method == "GET":
            return 200, "<ListMultipartUploadsResult/>"
        if "uploads" in query:
            self.started += 1
            self.uploads[str(self.started)] = {}
            self.metadata[self.started] = {name: value for name, value in request.headers.items() if name.startswith("x-amz-meta-")}
            return 200, f"<UploadId>{self.started}</UploadId>"
        if "uploadId" in query:
            if query["uploadId"] not in self.uploads:
                return s3_error(404, "NoSuchUpload")
            if request.method == "PUT":
                self.uploads[query["uploadId"]][query["partNumber"]] = request.body
                return 200, "", {"ETag": '"tag"'}
            parts = self.uploads.pop(query["uploadId"])
            if request.method == "DELETE":
                return 204, ""
            self.files[key], self.metadata[key] = b"".join(parts.values()), self.metadata.get(int(query["uploadId"]), {})
            return 200, "<CompleteMultipartUploadResult/>"
        if "prefix" in query:
            found = (f"<Contents><Key>{name}</Key><Size>{len(body)}</Size></Contents>"
                     for name, body in dict(self.files).items() if name.startswith(query["prefix"]))
            return 200, f"<ListBucketResult>{''.join(found)}</ListBucketResult>"
        if request.method == "PUT":
            if key in self.files and "If-None-Match" in request.headers:
                return s3_error(412, "PreconditionFailed")
            self.files[key] = request.body
            return 200, "", {"ETag": '"tag"'}
        if request.method == "DELETE":
            return 200, self.files.pop(key, b"")
        return (200, self.files[key], self.metadata.get(key, {})) if key in self.files else s3_error(404, "NoSuchKey")


class RetainedGoogleBucket:
    """A bucket of GCS with a retention policy: no object can be replaced or deleted."""

    def __init__(self):
        self.files, self.metadata = {}, {}

    @staticmethod
    def error(status, reason, message=""):
        return status, {"error": {"message": message, "errors": [{"reason": reason}]}}

    def __call__(self, request):
        key = request.path.partition("/o/")[2].removesuffix("/compose")
        if "prefix" in request.query:
            return 200, {"kind": "storage#objects", "items": [self.metadata[name] for name in sorted(self.files) if name.startswith(request.query["prefix"])]}
        if request.method == "GET":
            found = self.files if "alt" in request.query else self.metadata
            return (200, found[key]) if key in found else self.error(404, "notFound", "No such object")
        if "uploadType" in request.query:
            head, body = (part.partition(b"\r\n\r\n")[2][:-2] for part in request.body.split(request.body.split()[0])[1:3])
            key = (metadata := json.loads(head))["name"]
        elif request.method == "POST":
            plan = json.loads(request.body)
            metadata, body = plan["destination"], b"".join(self.files[source["name"]] for source in plan["sourceObjects"])
        if key in self.files and "ifGenerationMatch" in request.query:
            return self.error(412, "conditionNotMet")
        if key in self.files:
            return self.error(403, "forbidden", f"Object '{key}' is subject to bucket's retention policy and cannot be deleted or overwritten")
        self.metadata[key], self.files[key] = metadata | {"name": key, "size": str(len(body))}, body
        return 200, self.metadata[key]


def hdfs_error(status, name):
    return status, {"RemoteException": {"exception": name, "message": "injected"}}


class FileSystem:
    def __init__(self):
        self.files = {}
        self.modified_ms = 0  # of every file

    def __call__(self, request):
        path, operation = request.path.removeprefix("/webhdfs/v1/"), request.query["op"]
        if operation in ("CREATE", "OPEN") and "datanode" not in request.query:
            assert not request.body
            return 307, "", {"Location": request.target + "&datanode"}
        if operation == "CREATE":
            self.files[path] = request.body
        elif operation == "LISTSTATUS" and path in self.files:
            return 200, {"FileStatuses": {"FileStatus": [{"pathSuffix": "", "modificationTime": self.modified_ms}]}}
        elif operation == "LISTSTATUS":
            names = {name[len(path) + 1:].split("/")[0] for name in self.files if name.startswith(path + "/")}
            return 200, {"FileStatuses": {"FileStatus": [{"pathSuffix": name} for name in sorted(names)]}}
        elif operation == "DELETE":
            self.files = {name: body for name, body in self.files.items() if not f"{name}/".startswith(path + "/")}
        elif operation == "RENAME":
            target = request.query["destination"][1:]
            if "renameoptions" not in request.query and (target in self.files or path not in self.files):
                return 200, {"boolean": False}
            if path not in self.files:
                return hdfs_error(404, "FileNotFoundException")
            self.files[target] = self.files.pop(path)
        elif operation != "MKDIRS":
            return (200, self.files[path]) if path in self.files else hdfs_error(404, "FileNotFoundException")
        return 200, {"boolean": True}


def data_files(store):
    return {name: [json.loads(line)["n"] for line in body.splitlines()] for name, body in dict(store.files).items() if "_commits" not in name}


def numbered(count):
    return [(str(n), {"n": n}) for n in range(count)]


def elasticsearch(*urls):
    return PLAIN | {"connector.class": "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector", "connection.url": ",".join(urls),
                    "write.method": "upsert"}


def http_sink(url):
    return PLAIN | {"connector.class": "io.confluent.connect.http.HttpSinkConnector", "http.api.url": url, "request.body.format": "json"}


def s3(url):
    return PLAIN | {"connector.class": "io.confluent.connect.s3.S3SinkConnector", "store.url": url, "s3.bucket.name": "bucket", "flush.size": 2,
                    "aws.access.key.id": "id", "aws.secret.access.key": "hunter2", "format.class": "io.confluent.connect.s3.format.json.JsonFormat"}


def hdfs(*urls):
    return PLAIN | {"connector.class": "io.confluent.connect.hdfs.HdfsSinkConnector", "hdfs.url": ",".join(urls), "flush.size": 2,
                    "format.class": "io.confluent.connect.hdfs.json.JsonFormat"}
