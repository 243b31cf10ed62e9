"""A platform for `apply` and `export`."""

import os
from pathlib import Path

from tests.harness.connect.connect_api import cluster_settings

SECRETS = {"shop/password": 'pa"ss w\\ord', "hook/url": "http://127.0.0.1:9/hooks/t0ken", "hook/http.api.url": "http://127.0.0.1:9/hooks/t0ken"}


class Site:
    def __init__(self, platform, services=True):
        self.platform, self.options = platform, ["-b", platform.bootstrap]
        self.file, self.secrets = Path(platform.folder, "cluster.yaml"), Path(platform.folder, "secrets")
        for name, value in SECRETS.items():
            (self.secrets / name).parent.mkdir(parents=True, exist_ok=True)
            (self.secrets / name).write_text(value + "\n")
        if services:
            self.registry, self.worker = platform.start("registry"), platform.start("connect", cluster_settings("connect"))
            self.options += ["--command-config", platform.client_file, "--registry", self.registry.url, "--connect", self.worker.url]

    def apply(self, text, *options, status=0, secrets=True, environment=None):
        self.file.write_text(text)
        done = self.platform.command("apply", self.file, *self.options, *options, *(["--secrets", self.secrets] if secrets else []),
                                     input="", env=os.environ | (environment or {}))
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout + done.stderr

    def export(self):
        done = self.platform.command("export", *self.options)
        assert done.returncode == 0, done.stderr
        return done.stdout
