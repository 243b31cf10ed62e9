"""Starts a broker and services for tests and benchmarks, and calls them over HTTP.

    with Platform(binary) as platform:
        registry = platform.start("registry", {"schema.compatibility.level": "full"})
        assert registry.get("/subjects").json() == []
"""

import base64
import functools
import http.client
import json
import os
import re
import ssl
import subprocess
import tempfile
import time
import urllib.parse
from pathlib import Path

from tests.harness.node import Node
from tests.harness.paths import built_program
from tests.harness.servers import Process, Server, free_port
from tests.harness.waiting import PATIENCE, until

CLIENT_PREFIXES = {"registry": "kafkastore.", "rest": "client.", "sample": "client."}
# Tests write records with timestamps near 0, which the first check, after 30 s by default, would delete.
NO_RETENTION_CHECK = {"log.initial.task.delay.ms": 86_400_000}


def services_program(binary, verb):
    if verb in ("sample", "call"):
        return built_program("highwater-sample")
    return os.path.join(os.path.dirname(os.path.abspath(binary)), "highwater-services")


def unsigned_token(subject, lifetime):
    parts = ({"alg": "none"}, {"sub": subject, "iat": int(time.time()) - 7200, "exp": int(time.time()) + lifetime})
    return "".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") + "." for part in parts)


def write_properties(path, settings):
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{key}={value}".replace("\\", "\\\\") + "\n" for key, value in settings.items() if value is not None)
    return path


@functools.cache
def context_trusting(certificates):
    return ssl.create_default_context(cadata=certificates)


class Response:
    def __init__(self, raw):
        self.status, self.headers, self.body = raw.status, raw.headers, raw.read()
        self.text = self.body.decode(errors="replace")

    def json(self):
        return json.loads(self.body)

    def __repr__(self):
        return f"<{self.status} {self.text[:2000]}>"


class Http:
    """Opens a connection per request, so threads may share it. `auth` is (user, password) or a token."""

    def __init__(self, url, ca=None, auth=None):
        self.url, self.ca, self.auth = url, ca, auth

    def as_user(self, auth):
        return Http(self.url, self.ca, auth)

    def connect(self):
        url = urllib.parse.urlsplit(self.url)
        if url.scheme == "http":
            return http.client.HTTPConnection(url.netloc, timeout=PATIENCE)
        return http.client.HTTPSConnection(url.netloc, timeout=PATIENCE, context=context_trusting(self.ca and Path(self.ca).read_text()))

    def open(self, method, path, body=None, headers=None):
        """The unread response, for streams. A body other than str or bytes is sent as JSON."""
        fields = {"Connection": "close"}
        if body is not None:
            fields["Content-Type"] = "application/json"
            body = body if isinstance(body, (str, bytes)) else json.dumps(body)
        if isinstance(self.auth, str):
            fields["Authorization"] = f"Bearer {self.auth}"
        elif self.auth:
            fields["Authorization"] = "Basic " + base64.b64encode(":".join(self.auth).encode()).decode()
        connection = self.connect()
        try:
            connection.request(method, path, body.encode() if isinstance(body, str) else body, fields | (headers or {}))
            return connection.getresponse()
        except OSError:
            connection.close()
            raise

    def request(self, method, path, body=None, headers=None):
        with self.open(method, path, body, headers) as raw:
            return Response(raw)

    def get(self, path, headers=None):
        return self.request("GET", path, None, headers)

    def post(self, path, body=None, headers=None):
        return self.request("POST", path, body, headers)

    def put(self, path, body=None, headers=None):
        return self.request("PUT", path, body, headers)

    def delete(self, path, headers=None):
        return self.request("DELETE", path, None, headers)

    def metrics(self):
        """Values by series, as written: 'name{label="value"}'."""
        samples = (line.rsplit(" ", 1) for line in self.get("/metrics").text.splitlines() if not line.startswith("#"))
        return {series: float(value) for series, value in samples}


class Service(Server, Http):
    """A service process. `alias` is a name such as connect-standalone; with `ca`, the listener is https."""

    def __init__(self, binary, verb, folder, settings, *arguments, alias=None, port=None, ca=None, auth=None):
        self.port = port or free_port()
        Http.__init__(self, f"{'https' if ca else 'http'}://127.0.0.1:{self.port}", ca, auth)
        self.config = write_properties(os.path.join(folder, f"{verb}-{self.port}.properties"), {"listeners": self.url} | settings)
        self.command = [services_program(binary, verb), alias or verb, self.config, *arguments]
        self.start()

    def start(self):
        """Also after stop() or kill()."""
        try:
            Server.__init__(self, self.command, self.port, self.config.replace(".properties", ".log"))
            self.get("/healthz")
        except (RuntimeError, OSError) as error:
            self.kill()
            raise RuntimeError(f"{error}\n{self.output[-5000:]}") from None
        return self

    def wait_ready(self):
        try:
            until(PATIENCE, "/readyz", lambda: self.get("/readyz").status == 200)
        except (AssertionError, OSError) as error:
            raise RuntimeError(f"{error}\n{self.output[-5000:]}") from None
        return self


class Platform:
    """A temporary folder, a broker and services. With `bootstrap`, the services use that cluster instead.

    With `secure`, everything needs TLS and a login, ACLs apply, and calls are made as the super user.
    """

    def __init__(self, binary, broker_settings=None, secure=False, bootstrap=None):
        self.binary = os.path.abspath(binary)
        self.temporary = tempfile.TemporaryDirectory(prefix="highwater-services-")
        self.folder = self.temporary.name
        self.processes, self.client, self.tls, self.bootstrap = [], {}, {}, bootstrap
        self.ca = self.auth = self.client_file = self.broker = None
        self.broker_settings, self.secure = broker_settings or {}, secure
        if not bootstrap:
            self.node = Node(self.folder, binary, NO_RETENTION_CHECK | self.broker_settings)
            self.bootstrap = f"127.0.0.1:{self.node.port}"
            if not secure:
                self.node.format()
            self.start_broker()

    def start_broker(self):
        """Also after the broker was stopped."""
        self.broker = self.start_secure_broker() if self.secure else self.node.start()
        self.processes.append(self.broker)

    def start_secure_broker(self):
        controller = f"localhost:{self.node.controller_port}"
        settings = {"listeners": f"SASL_SSL://localhost:{self.node.port},CONTROLLER://{controller}",
                    "controller.quorum.bootstrap.servers": controller} | NO_RETENTION_CHECK | self.broker_settings
        command = [self.binary, "dev", "--secure", "--data", self.node.data, "--port", str(self.node.port)]
        command += re.findall("--no-services", subprocess.check_output([self.binary, "dev", "--help"], text=True))
        command += [f"--override={key}={value}" for key, value in settings.items()]
        broker = Process(command, os.path.join(self.folder, f"broker-{len(self.processes)}.log"))
        until(PATIENCE, "the broker's start", lambda: "Highwater is ready" in broker.output or broker.process.poll() is not None)
        assert broker.process.poll() is None, broker.output
        security = self.node.data + "-security"
        with open(f"{security}/admin.password", encoding="utf-8") as file:
            self.auth = ("admin", file.read().strip())
        self.ca, self.client_file = f"{security}/ca.pem", f"{security}/client.properties"
        login = f'org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="{self.auth[1]}";'
        self.client = {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": login,
                       "ssl.truststore.location": self.ca}
        self.tls = {"listeners.https.ssl.keystore.location": f"{security}/node.pem", "listeners.https.ssl.truststore.location": self.ca}
        return broker

    def settings(self, verb):
        client = {"bootstrap.servers": self.bootstrap} | self.client
        return {CLIENT_PREFIXES.get(verb, "") + key: value for key, value in client.items()} | self.tls

    def start(self, verb, settings=None, *arguments, **options):
        """A Service that is ready. A setting of None is left out."""
        service = Service(self.binary, verb, self.folder, self.settings(verb) | (settings or {}), *arguments,
                          **{"ca": self.ca, "auth": self.auth} | options)
        self.processes.append(service)
        return service.wait_ready()

    def command(self, verb, *arguments, **options):
        """Runs a verb of highwater-services to its end."""
        return subprocess.run([services_program(self.binary, verb), verb, *arguments], capture_output=True, text=True,
                              timeout=PATIENCE, **options)

    def tool(self, *arguments, **options):
        """Runs a tool of `highwater` against the cluster, and returns its output."""
        config = ["--command-config", self.client_file] if self.client_file else []
        done = subprocess.run([self.binary, *arguments, "--bootstrap-server", self.bootstrap, *config], capture_output=True,
                              text=True, timeout=PATIENCE, **options)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def committed(self, topic, *arguments):
        """As `consume --end`, without aborted records. A service that another one fences leaves those in its topics."""
        with tempfile.NamedTemporaryFile(dir=self.folder) as file:
            config = write_properties(file.name, self.client | {"isolation.level": "read_committed"})
            done = subprocess.run([self.binary, "consume", topic, "--end", *arguments, "--bootstrap-server", self.bootstrap,
                                   "--command-config", config], capture_output=True, text=True, timeout=PATIENCE)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def add_user(self, name, password="secret"):
        self.tool("configs", "--alter", "--user", name, "--add-config", f"SCRAM-SHA-512=[password={password}]")
        return name, password

    def allow(self, user, operation, *resource):
        """For example allow("alice", "Read", "--topic", "orders")."""
        self.tool("acls", "--add", "--allow-principal", f"User:{user}", "--operation", operation, *resource)

    def close(self):
        for process in reversed(self.processes):
            process.kill()
        self.temporary.cleanup()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
