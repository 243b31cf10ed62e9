"""Does for the chart's pods what the scheduler, the kubelet, DNS and a load balancer would do.

A pod gets a network namespace with a new address. Its containers run the commands, variables, mounts and user of the pod's
specification, in a root that has only this machine's /usr and the build's programs. Resource limits, seccomp profiles and
liveness probes are not applied. A Service's name resolves to its ready endpoints.
"""

import base64
import itertools
import os
import re
import shlex
import signal
import socket
import ssl
import subprocess
import threading
import time
import traceback
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any

from tests.deployment.kubernetes.control_plane import BRIDGE, HOST, PORT, ApiError, ControlPlane, run

ZONES = ("zone-a", "zone-b", "zone-c")
POLL_SECONDS = 0.4
HOSTS_BYTES = 16384


def terminate_container(process: subprocess.Popen[bytes]) -> None:
    """Process 1 ignores SIGTERM while it mounts the container's root, which a runtime does before the container counts as started."""
    while process.poll() is None:
        with suppress(OSError, ValueError):
            pid = int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text())
            masks = re.findall(r"^Sig(?:Blk|Cgt):\t(\w+)", Path(f"/proc/{pid}/status").read_text(), re.M)
            is_mounting = b"mount --rbind" in Path(f"/proc/{pid}/cmdline").read_bytes()
            if not is_mounting and any(int(mask, 16) >> (signal.SIGTERM - 1) & 1 for mask in masks):
                os.kill(pid, signal.SIGTERM)
                return
        with suppress(subprocess.TimeoutExpired):
            process.wait(POLL_SECONDS)


class Pod(threading.Thread):
    def __init__(self, agent: "Agent", pod: Any, number: int) -> None:
        super().__init__(daemon=True)
        self.agent, self.api, self.pod, self.spec = agent, agent.api, pod, pod["spec"]
        self.name, self.namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        self.base = f"/api/v1/namespaces/{self.namespace}"
        self.link, self.address = f"pod{number}", f"10.88.{1 + number // 250}.{1 + number % 250}"
        self.folder = agent.folder / f"{number}-{self.name}"
        self.folder.mkdir()
        self.log = self.folder / "log"
        self.log.touch()
        ordinal = int(pod["metadata"].get("labels", {}).get("apps.kubernetes.io/pod-index", 0))
        self.node = f"node-{ordinal % len(ZONES)}"
        self.deleted = threading.Event()
        self.exits: list[int] = []
        self.pid = 0
        self.is_ready = False

    def run(self) -> None:
        try:
            if "nodeName" not in self.spec:
                self.api.call("POST", f"{self.base}/pods/{self.name}/binding", {"metadata": {"name": self.name}, "target": {"name": self.node}})
            self.connect()
            self.report("Pending")
            volumes = {volume["name"]: self.make_volume(volume) for volume in self.spec["volumes"]}
            for container in self.spec.get("initContainers", []):
                while self.run_container(container, volumes) != 0 and not self.deleted.wait(1):
                    pass
            while not self.deleted.is_set():
                self.exits.append(self.run_container(self.spec["containers"][0], volumes))
                if self.spec["restartPolicy"] == "Never":
                    self.report("Succeeded" if self.exits == [0] else "Failed")
                    break
                self.report("Running")
                self.deleted.wait(1)
            self.deleted.wait()
            run("ip", "link", "delete", self.link)
            run("ip", "netns", "delete", self.link)
            with suppress(ApiError):
                self.api.call("DELETE", f"{self.base}/pods/{self.name}",
                              {"gracePeriodSeconds": 0, "preconditions": {"uid": self.pod["metadata"]["uid"]}})
        except Exception:
            self.agent.failures.append(traceback.format_exc())

    def connect(self) -> None:
        run("ip", "netns", "add", self.link)
        run("ip", "link", "add", self.link, "master", BRIDGE, "up", "type", "veth", "peer", "name", "eth0", "netns", self.link)
        subprocess.run(["ip", "-netns", self.link, "-batch", "-"], check=True, text=True,
                       input=f"link set lo up\naddress add {self.address}/16 dev eth0\nlink set eth0 up\n")

    def report(self, phase: str, ready: bool = False) -> None:
        self.is_ready = ready
        condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": time.strftime("%FT%TZ", time.gmtime())}
        self.api.call("PATCH", f"{self.base}/pods/{self.name}/status",
                      {"status": {"phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}], "conditions": [condition]}})

    def secret(self, name: str) -> dict[str, bytes]:
        return {key: base64.b64decode(value) for key, value in self.api.call("GET", f"{self.base}/secrets/{name}")["data"].items()}

    def files_of(self, source: Any) -> dict[str, bytes]:
        if "configMap" in source:
            return {key: text.encode() for key, text in self.api.call("GET", f"{self.base}/configmaps/{source['configMap']['name']}")["data"].items()}
        if "secret" in source:
            files = self.secret(source["secret"]["secretName"])
            return {item["path"]: files[item["key"]] for item in source["secret"].get("items", [])} or files
        if "serviceAccountToken" in source:
            granted = self.api.call("POST", f"{self.base}/serviceaccounts/{self.spec['serviceAccountName']}/token", {"spec": {}})
            return {source["serviceAccountToken"]["path"]: granted["status"]["token"].encode()}
        return {name: data for each in source["projected"]["sources"] for name, data in self.files_of(each).items()}

    def make_volume(self, volume: Any) -> Path:
        claim = volume.get("persistentVolumeClaim")
        path = self.agent.volume(self.namespace, claim["claimName"]) if claim else self.folder / volume["name"]
        path.mkdir(exist_ok=True)
        if claim or "emptyDir" in volume:
            os.chown(path, 0, self.spec["securityContext"]["fsGroup"])
            path.chmod(0o2775)
        else:
            for name, data in self.files_of(volume).items():
                (path / ".new").write_bytes(data)
                (path / ".new").rename(path / name)
        return path

    def refresh_secrets(self) -> None:
        for volume in self.spec["volumes"]:
            if "secret" in volume:
                self.make_volume(volume)

    def value_of(self, variable: Any) -> str:
        source = variable.get("valueFrom", {})
        if "secretKeyRef" in source:
            return self.secret(source["secretKeyRef"]["name"])[source["secretKeyRef"]["key"]].decode()
        fields = {"metadata.name": self.name, "spec.nodeName": self.node, "status.podIP": self.address, "status.hostIP": HOST}
        return fields[source["fieldRef"]["fieldPath"]] if source else variable.get("value", "")

    def enter(self, container: Any, volumes: dict[str, Path]) -> list[str]:
        root, user = self.agent.root, self.spec["securityContext"]
        mounts = {"/usr": "/usr", "/dev": "/dev", "/etc/hosts": self.agent.hosts, "/opt/highwater/bin": self.agent.programs}
        mounts.update({mount["mountPath"]: volumes[mount["name"]] for mount in container["volumeMounts"]})
        mounts.update(self.agent.images.get(container["image"], {}))
        # Only the mount points of this container exist, because the scripts look for them.
        script = [f"mount -t tmpfs -o mode=755 none {root}", f"cd {root}", "mkdir etc proc", "touch etc/hosts", "mount -t proc none proc",
                  "ln -s usr/bin usr/lib usr/lib64 .", "echo 'hosts: files' > etc/nsswitch.conf", "echo 'multi on' > etc/host.conf"]
        script += [f"[ -e .{target} ] || mkdir -p .{target}; mount --rbind {source} .{target}" for target, source in mounts.items()]
        variables = {"PATH": "/opt/highwater/bin:/usr/bin", "KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": PORT}
        variables.update({variable["name"]: self.value_of(variable) for variable in container["env"]})
        script.append(shlex.join(["exec", "chroot", f"--userspec={user['runAsUser']}:{user['runAsGroup']}", "--groups=", ".", "env", "-i",
                                  *(f"{name}={value}" for name, value in variables.items()), *container["command"]]))
        return ["nsenter", f"--net=/run/netns/{self.link}", "unshare", "--mount", "--pid", "--fork", "bash", "-ec", "\n".join(script)]

    def run_container(self, container: Any, volumes: dict[str, Path]) -> int:
        with open(self.log, "ab") as log:
            process = subprocess.Popen(self.enter(container, volumes), stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        probe, failures = container.get("readinessProbe"), 0
        while not self.deleted.wait(POLL_SECONDS) and process.poll() is None:
            with suppress(OSError, ValueError):
                self.pid = int(Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text())
            if probe:
                failures = 0 if self.passes(probe) else failures + 1
                ready = failures < probe["failureThreshold"] if self.is_ready else failures == 0
                if ready != self.is_ready:
                    self.report("Running", ready)
        if process.poll() is None:
            self.agent.on_stop(self)
            self.is_ready = False
            if hook := container.get("lifecycle", {}).get("preStop"):
                run(*hook["exec"]["command"])
            terminate_container(process)
        return process.wait(self.spec["terminationGracePeriodSeconds"])

    def passes(self, probe: Any) -> bool:
        get, timeout = probe.get("httpGet") or probe["tcpSocket"], probe["timeoutSeconds"]
        port = next(port["containerPort"] for port in self.spec["containers"][0]["ports"] if port["name"] == get["port"])
        if "tcpSocket" in probe:
            with suppress(OSError), socket.create_connection((self.address, port), timeout):
                return True
            return False
        with suppress(OSError, HTTPException), closing(HTTPConnection(self.address, port, timeout) if get["scheme"] == "HTTP" else
                                                       HTTPSConnection(self.address, port, timeout=timeout, context=self.agent.any_tls)) as connection:
            connection.request("GET", get["path"])
            return connection.getresponse().status == 200
        return False


class Agent(threading.Thread):
    def __init__(self, api: ControlPlane, folder: Path, programs: Path) -> None:
        super().__init__(daemon=True)
        self.api, self.folder, self.programs = api, folder, programs
        self.root, self.hosts = folder / "root", folder / "hosts"
        self.root.mkdir()
        self.hosts.touch()
        run("mount", "--bind", self.hosts, "/etc/hosts")
        run("mount", "-t", "tmpfs", "none", "/run")
        self.any_tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # the kubelet checks no certificate
        self.any_tls.check_hostname, self.any_tls.verify_mode = False, ssl.CERT_NONE
        self.pods: dict[str, Pod] = {}  # by uid, also those that have ended
        self.images: dict[str, dict[str, Path]] = {}  # the directories that stand for another image, by their mount points
        self.failures: list[str] = []
        self.stops: list[tuple[str, set[str]]] = []  # each pod that got SIGTERM, with the pods that were ready then
        self.numbers, self.closed = itertools.count(), threading.Event()
        for index, zone in enumerate(ZONES):
            api.call("POST", "/api/v1/nodes", {"metadata": {"name": f"node-{index}", "labels": {"topology.kubernetes.io/zone": zone}}})
        self.start()

    def close(self) -> None:
        self.closed.set()
        self.join()

    def volume(self, namespace: str, claim: str) -> Path:
        return self.folder / f"{namespace}-{claim}"

    def live(self) -> dict[str, Pod]:
        return {pod.name: pod for pod in list(self.pods.values()) if pod.is_alive()}

    def on_stop(self, pod: Pod) -> None:
        self.stops.append((pod.name, {name for name, each in self.live().items() if each.is_ready}))

    def run(self) -> None:
        try:
            while not self.closed.wait(POLL_SECONDS):
                self.follow_pods()
                self.publish_names()
        except Exception:
            self.failures.append(traceback.format_exc())

    def follow_pods(self) -> None:
        wanted = {pod["metadata"]["uid"]: pod for pod in self.api.call("GET", "/api/v1/pods")["items"] if "deletionTimestamp" not in pod["metadata"]}
        for uid in wanted.keys() - self.pods.keys():
            self.pods[uid] = Pod(self, wanted[uid], next(self.numbers))
            self.pods[uid].start()
        for uid in self.pods.keys() - wanted.keys():
            self.pods[uid].deleted.set()

    def publish_names(self) -> None:
        lines = ["127.0.0.1 localhost"]
        for endpoints in self.api.call("GET", "/apis/discovery.k8s.io/v1/endpointslices")["items"]:
            service = endpoints["metadata"]["labels"]["kubernetes.io/service-name"]
            name = f"{service}.{endpoints['metadata']['namespace']}.svc.cluster.local"
            for endpoint in endpoints["endpoints"] or []:
                if endpoint["conditions"]["ready"]:
                    own = f"{endpoint['hostname']}.{name}" if "hostname" in endpoint else f"{service}.balancer.test"
                    lines.append(f"{endpoint['addresses'][0]} {name} {own}")
        # The file is mounted, so it is overwritten in place, in one write and at one size.
        text = "\n".join(sorted(lines)).ljust(HOSTS_BYTES - 1) + "\n"
        if text != self.hosts.read_text():
            with open(self.hosts, "r+b", buffering=0) as file:
                file.write(text.encode())
