"""`highwater dev` on free ports, for as long as a `with` block lasts."""

import re
import subprocess
from pathlib import Path

from tests.harness.servers import Process
from tests.harness.services import Http
from tests.harness.waiting import PATIENCE, until


def run(command: list[str], records: str = "") -> None:
    done = subprocess.run(command, input=records, text=True, capture_output=True, timeout=PATIENCE, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)} ended with status {done.returncode}:\n{done.stdout}{done.stderr}")


class DevCluster:
    def __init__(self, program: str, data: Path, *options: str, port: int = 0) -> None:
        self.program, self.data, self.is_secure = program, data, "--secure" in options
        self.security = Path(f"{data}-security")
        self.login = ["--command-config", str(self.security / "client.properties")] if self.is_secure else []
        self.process = Process([program, "dev", "--data", str(data), "--port", str(port), *options], f"{data}.log")

    def __enter__(self) -> "DevCluster":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.stop()

    def logged(self, pattern: str) -> str:
        """Waits for the pattern in the log, and returns its group."""

        def look() -> re.Match[str] | None:
            if self.process.process.poll() is not None:
                raise RuntimeError(f"highwater dev has ended:\n{self.process.output[-3000:]}")
            return re.search(pattern, self.process.output)

        return str(until(PATIENCE, f"{pattern} in the log", look)[1])

    @property
    def bootstrap(self) -> str:
        return self.logged(r"is ready.*?(localhost:\d+)")

    def http(self, url: str, user: str | None, secret: str) -> Http:
        if not self.is_secure:
            return Http(url)
        value = (self.security / secret).read_text(encoding="utf-8").strip()
        return Http(url, self.security / "ca.pem", (user, value) if user else value)

    def node(self) -> Http:
        return self.http(self.logged(r"Metrics are at (\S+)/metrics"), None, "metrics.token")

    def service(self, name: str) -> Http:
        """Returns when the service is ready."""
        service = self.http(self.logged(rf"(?m)^  {name} +(http\S+)\n"), "admin", "admin.password")
        until(PATIENCE, f"/readyz of {name}", lambda: service.get("/readyz").status == 200)
        return service

    def tool(self, *arguments: str) -> list[str]:
        return [self.program, *arguments, "--bootstrap-server", self.bootstrap, *self.login]

    def run(self, *arguments: str, records: str = "") -> None:
        run(self.tool(*arguments), records)
