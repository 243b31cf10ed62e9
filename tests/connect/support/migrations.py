"""Runs `highwater connector migrate` through proxies that can kill it after any request, and that check that no connector runs twice."""

import http.server
import json
import subprocess
import threading

from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE

KILLED = -9


def running_on(worker):
    listed = worker.get("/connectors?expand=status").json()
    return {name for name, about in listed.items() if any(job["state"] == "RUNNING" for job in (about["status"]["connector"], *about["status"]["tasks"]))}


class Migration:
    def __init__(self, old, new, *options, seconds=PATIENCE):
        self.old, self.new, self.options, self.seconds = old, new, options, seconds
        self.process, self.kills_after, self.twice = None, None, []
        self.proxies = [self.start_proxy(old), self.start_proxy(new)]

    def start_proxy(self, worker):
        migration = self

        class Proxy(http.server.BaseHTTPRequestHandler):
            def forward(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                if self.path.endswith("/resume") and self.path.split("/")[2] in running_on(migration.new if worker is migration.old else migration.old):
                    migration.twice.append(self.path)
                response = worker.request(self.command, self.path, body or None)
                if self.command != "GET" and not self.path.endswith(("/validate", "/check")):
                    migration.twice += running_on(migration.old) & running_on(migration.new)
                    if migration.kills_after((worker.url, self.command, self.path, json.loads(body or "{}").get("phase"))):
                        migration.process.kill()
                        return
                self.send_response(response.status)
                self.end_headers()
                self.wfile.write(response.body)

            do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = forward

            def log_message(self, *_):
                pass

        proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        return proxy

    def run(self, *arguments, statuses=(0,), kills_after=lambda step: False):
        """Returns the output. A step is a request that changes something."""
        old, new = (f"http://127.0.0.1:{proxy.server_port}" for proxy in self.proxies)
        self.kills_after = kills_after
        self.process = subprocess.Popen([BINARY, "connector", "migrate", "--from", old, "--url", new, *self.options, *arguments],
                                        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        try:
            output, _ = self.process.communicate(timeout=self.seconds)
        finally:
            self.process.kill()
        assert self.process.returncode in statuses, f"exit status {self.process.returncode}\n{output}"
        assert not self.twice, f"on both clusters at once: {self.twice}"
        return output

    def plan(self, *arguments):
        return {entry["name"]: entry for entry in json.loads(self.run("-o", "json", *arguments))["connectors"]}

    def execute_with_kills(self, *arguments, between=lambda: None):
        """Kills the command after each step that no earlier run has reached. Returns the number of kills."""
        seen = set()

        def is_new(step):
            return step not in seen and not seen.add(step)

        while True:
            self.run("--execute", *arguments, statuses=(0, KILLED), kills_after=is_new)
            if self.process.returncode == 0:
                return len(seen)
            between()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for proxy in self.proxies:
            proxy.shutdown()
            proxy.server_close()
