"""etcd, kube-apiserver and kube-controller-manager in the network namespace of run.sh."""

import json
import os
import secrets
import subprocess
import threading
from contextlib import suppress
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

from tests.harness.security.certificates import Authority
from tests.harness.waiting import PATIENCE, until

HOST, PORT, BRIDGE = "10.88.0.1", 6443, "pods"
CONTROLLERS = "statefulset,job,endpointslice,disruption,serviceaccount,root-ca-cert-publisher,garbagecollector,pvc-protection"


def run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


class ApiError(Exception):
    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"{status}: {text}")
        self.status = status


class ControlPlane:
    def __init__(self, folder: Path) -> None:
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", BRIDGE, "address", "02:00:00:00:00:01", "type", "bridge")
        run("ip", "address", "add", f"{HOST}/16", "dev", BRIDGE)
        run("ip", "link", "set", BRIDGE, "up")
        self.folder, self.token, self.lock = folder, secrets.token_hex(16), threading.Lock()
        self.processes: list[subprocess.Popen[bytes]] = []
        authority = Authority(str(folder / "kubernetes-ca"))
        pem = authority.issue("/CN=kubernetes", f"IP:{HOST}")
        self.connection = HTTPSConnection(HOST, PORT, context=authority.context(), timeout=PATIENCE)
        (folder / "tokens").write_text(f"{self.token},test,test,system:masters\n")
        config = folder / "kubeconfig"
        config.touch(0o600)
        config.write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "clusters": [{"name": "test", "cluster": {"server": f"https://{HOST}:{PORT}", "certificate-authority": authority.certificate}}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}))
        os.environ.update(KUBECONFIG=str(config), HOME=str(folder))

        self.start("etcd", f"--data-dir={folder}/etcd", "--unsafe-no-fsync")
        self.start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--bind-address={HOST}", f"--advertise-address={HOST}",
                   f"--secure-port={PORT}", f"--tls-cert-file={pem}", f"--tls-private-key-file={pem}", f"--token-auth-file={folder}/tokens",
                   "--authorization-mode=RBAC", "--service-account-issuer=test", f"--service-account-key-file={pem}",
                   f"--service-account-signing-key-file={pem}", "--service-cluster-ip-range=10.89.0.0/16", "--endpoint-reconciler-type=none")
        until(PATIENCE, "the API server", self.is_ready)
        self.start("kube-controller-manager", f"--kubeconfig={config}", f"--controllers={CONTROLLERS}", "--leader-elect=false",
                   "--secure-port=0", f"--root-ca-file={authority.certificate}")

    def start(self, *command: str) -> None:
        with open(self.folder / f"{command[0]}.log", "wb") as log:
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log))

    def close(self) -> None:
        self.connection.close()
        for process in self.processes:
            process.kill()
            process.wait()

    def is_ready(self) -> bool:
        with suppress(OSError, ApiError):
            return self.call("GET", "/readyz") == "ok"
        self.connection.close()
        return False

    def call(self, method: str, path: str, body: object = None) -> Any:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        with self.lock:
            self.connection.request(method, path, None if body is None else json.dumps(body), {"Authorization": f"Bearer {self.token}", "Content-Type": kind})
            response = self.connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise ApiError(response.status, text)
        return json.loads(text) if text.startswith("{") else text
