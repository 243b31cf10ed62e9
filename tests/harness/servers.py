"""Ports and processes of tests and benchmarks, and Java programs from Apache Kafka's jars. Kafka nodes are in node.py."""

import os
import random
import signal
import socket
import subprocess
import time
from contextlib import suppress
from pathlib import Path

from tests.harness.paths import APACHE, JARS_SCRIPT
from tests.harness.waiting import PATIENCE, until

RESERVATIONS = []
NOWHERE = "127.0.0.1:1"
# A process without keys must find neither the developer's credentials and endpoints nor a cloud's metadata service.
_CLOUD_VARIABLES = ("AWS_", "AZURE_", "GOOGLE_", "GCE_", "NO_GCE_", "CLOUDSDK_", "IDENTITY_", "MSI_", "STORAGE_EMULATOR_HOST")
for _name in [name for name in os.environ if name.startswith(_CLOUD_VARIABLES)]:
    del os.environ[_name]
os.environ.update(AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull, CLOUDSDK_CONFIG=os.devnull,
                  GCE_METADATA_HOST=NOWHERE, AZURE_POD_IDENTITY_AUTHORITY_HOST=f"http://{NOWHERE}")


def reserve(port):
    """Claims a free port for this process. Tests run in parallel, and a port is unbound while its server is down."""
    claim = socket.socket(socket.AF_UNIX)
    try:
        claim.bind(f"\0highwater-test-port-{port}")
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
    except OSError:
        claim.close()
        return False
    RESERVATIONS.append(claim.detach())
    if len(RESERVATIONS) > 200:  # long runs must not use up their descriptors
        os.close(RESERVATIONS.pop(0))
    return True


def free_ports(count):
    """The first of `count` consecutive ports, below the ephemeral range so that no outgoing connection takes one."""
    with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as file:
        end = int(file.read().split()[0]) - count + 1
    while True:
        first = random.randrange(10_000 if end > 11_000 else min(1024, end // 2), end)
        if all(reserve(port) for port in range(first, first + count)):
            return first


def free_port():
    return free_ports(1)


def wait_for_port(port, process, seconds):
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        if process.poll() is not None:
            raise RuntimeError(f"the server ended with status {process.returncode} before it listened")
        try:
            with socket.create_connection(("127.0.0.1", port), timeout=1):
                return
        except OSError:
            time.sleep(0.02)
    raise RuntimeError(f"nothing listens on port {port} after {seconds} s")


def thread_states(pid):
    """The name of each thread, and its state as in proc(5)."""
    states = []
    with suppress(OSError):  # the process has ended
        for thread in os.listdir(f"/proc/{pid}/task"):
            with suppress(OSError):
                name, _, rest = Path(f"/proc/{pid}/task/{thread}/stat").read_text(errors="replace").partition("(")[2].rpartition(") ")
                states.append((name, rest[:1]))
    return states


def is_stopped(pid):
    """One stopped thread suffices: the others stop before they run code of the program again."""
    return any(state in ("T", "t") for _, state in thread_states(pid))


def is_writing_log(pid):
    return any(name == "hw-log" and state in ("R", "D") for name, state in thread_states(pid))


class Process:
    """A process that was started here, and the log that it writes. Ended by its own id."""

    def __init__(self, command, log_path, environment=None, new_session=False):
        self.begun = time.monotonic()
        self.log_path = log_path
        with open(log_path, "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=subprocess.STDOUT, env=environment, start_new_session=new_session)

    @property
    def output(self):
        """With every line that was logged before this call, although a separate thread writes them."""
        until(PATIENCE, "the log being written", lambda: self.process.returncode is not None or not is_writing_log(self.process.pid))
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()

    @property
    def lines(self):
        return self.output.splitlines()

    def send(self, number):
        self.process.send_signal(number)
        if number == signal.SIGSTOP:  # its threads run on until the one that got the signal is scheduled
            until(PATIENCE, "the process being stopped", lambda: self.process.poll() is not None or is_stopped(self.process.pid))

    def wait(self, seconds=PATIENCE):
        """The exit status."""
        try:
            return self.process.wait(seconds)
        except subprocess.TimeoutExpired:
            raise RuntimeError(f"the process still runs after {seconds} s:\n{self.output[-10_000:]}") from None
        finally:
            self.kill()

    def stop(self, number=signal.SIGTERM):
        """The exit status after this signal."""
        self.send(number)
        return self.wait()

    def kill(self):
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()


class Server(Process):
    """A process that listens on a port it was told; there when the constructor returns."""

    def __init__(self, command, port, log_path, ready_seconds=PATIENCE, environment=None):
        super().__init__(command, log_path, environment)
        self.port = port
        try:
            wait_for_port(port, self.process, ready_seconds)
        except RuntimeError:
            self.kill()
            raise

    @property
    def bootstrap(self):
        return f"127.0.0.1:{self.port}"


def apache_jars(*release):
    """The folder that `jars.sh [RELEASE]` prints. Raises RuntimeError with the reason if the jars cannot be fetched."""
    found = subprocess.run([JARS_SCRIPT, *release], capture_output=True, text=True)
    if found.returncode != 0:
        raise RuntimeError(found.stderr.strip())
    return found.stdout.strip()


class Apache:
    """Runs classes from the jars. `server_flags`, if given, are all the JVM flags of a Kafka server."""

    def __init__(self, jars, classes, flags=(), server_flags=None):
        self.jars, self.classes, self.flags, self.server_flags = jars, classes, flags, server_flags
        self.java = self.java_with("-Xmx1g", "-XX:+UseSerialGC", *flags)

    def of_release(self, release):
        """The same with the jars of an earlier release, for its servers and tools. `classes` were not compiled against it."""
        return Apache(apache_jars(release), self.classes, self.flags, self.server_flags)

    def java_with(self, *flags):
        log4j = APACHE / "log4j2.yaml"
        return ["java", *flags, f"-Dlog4j2.configurationFile={log4j}", "-cp", f"{self.classes}:{self.jars}/*"]

    def server_java(self, heap):
        return self.java_with(*self.server_flags or (f"-Xmx{heap}", "-XX:+UseSerialGC", "-Dkafka.log.level=INFO", *self.flags))

    def run(self, *args, timeout=120, **kwargs):
        return subprocess.run(self.java + list(args), capture_output=True, timeout=timeout, **kwargs)
