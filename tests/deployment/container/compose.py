"""Reads the services of a compose file whose images this project's image replaces."""

import re
import shlex
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from tests.deployment.container.containers import Mount, Specification

REPLACED = re.compile(r"(^|/)(highwater|apache/kafka(-native)?|bitnami(legacy)?/(kafka|schema-registry)|confluentinc/(confluent-local|ksqldb-server|"
                      r"cp-(kafka|server|schema-registry|kafka-rest|(kafka|server)-connect(-base)?|ksqldb-server|enterprise-control-center"
                      r"(-next-gen)?)))([:@]|$)")
SERVER_SCRIPT = re.compile(r"docker/(run|launch)|run\.sh|-start(\.sh)? |connect-(distributed|standalone)")


@dataclass
class Service:
    name: str
    specification: Specification
    health_check: list[str]
    needs: list[str]

    @property
    def is_server(self) -> bool:
        """Otherwise it runs a command, such as one that creates topics."""
        given = self.specification
        words = " ".join([*(given.entrypoint or []), *given.command])
        return not words or bool(SERVER_SCRIPT.search(words)) or any(name.endswith("PROCESS_ROLES") for name in given.environment)


def read_variables(file: Path) -> dict[str, str]:
    lines = file.read_text().splitlines() if file.is_file() else []
    matches = (re.fullmatch(r"""(?:export )?([\w.-]+)\s*=\s*(["']?)(.*?)\2(\s+#.*)?""", line.strip()) for line in lines)
    return {match[1]: match[3] for match in matches if match}


def interpolate(value: Any, variables: dict[str, str]) -> Any:
    def replace(match: re.Match[str]) -> str:
        return "$" if match[0] == "$$" else variables.get(match[1] or match[3]) or match[2] or ""

    if isinstance(value, dict):
        return {key: interpolate(item, variables) for key, item in value.items()}
    if isinstance(value, list):
        return [interpolate(item, variables) for item in value]
    if isinstance(value, bool):
        return str(value).lower()
    return None if value is None else re.sub(r"\$\$|\$\{(\w+)(?::?-([^}]*)|:?\?[^}]*)?\}|\$(\w+)", replace, str(value))


def words_of(command: str | list[str]) -> list[str]:
    return shlex.split(command) if isinstance(command, str) else command


def environment_of(service: dict[str, Any], folder: Path) -> dict[str, str]:
    files, given = service.get("env_file", []), service.get("environment") or {}
    environment: dict[str, str] = {}
    for file in [files] if isinstance(files, str) else files:
        environment |= read_variables(folder / (file if isinstance(file, str) else file["path"]))
    if isinstance(given, list):
        given = dict(entry.split("=", 1) for entry in given if "=" in entry)
    return environment | {name: value for name, value in given.items() if value is not None}


def mount_of(volume: str | dict[str, str], folder: Path, scratch: Path) -> Mount | None:
    """Every source lies in `scratch`, as does `folder`, whatever path the file names."""
    if isinstance(volume, dict):
        volume = f"{volume.get('source', '')}:{volume['target']}:{'ro' if volume.get('read_only') == 'true' else ''}"
    source, target, options = [*volume.split(":"), "", ""][:3]
    if not source or not target:
        return None
    target, read_only = target.rstrip("/"), "ro" in options.split(",")
    if source[0] not in "./~":
        return Mount(scratch / "volumes" / source.replace("/", "-"), target, read_only, is_volume=True)
    path = (folder / source).resolve()
    if not path.is_relative_to(scratch):
        path = scratch / "host" / path.relative_to("/")
    if not path.exists():
        path.mkdir(parents=True)
        path.chmod(0o777)  # as users must for the other images too
    return Mount(path, target, read_only)


def names_of(name: str, service: dict[str, Any]) -> list[str]:
    networks = service.get("networks")
    aliases = [alias for network in networks.values() for alias in (network or {}).get("aliases", [])] if isinstance(networks, dict) else []
    return list(dict.fromkeys([service.get("hostname", name), name, service.get("container_name", name), *aliases]))


def extra_hosts_of(service: dict[str, Any]) -> dict[str, str]:
    hosts = service.get("extra_hosts") or {}
    return hosts if isinstance(hosts, dict) else dict(re.split("[:=]", entry, maxsplit=1) for entry in hosts)


def ports_of(service: dict[str, Any]) -> dict[int, int]:
    matches = (re.search(r"(?:^|:)(\d+):(\d+)(/tcp)?$", str(entry)) for entry in service.get("ports") or [])
    return {int(match[1]): int(match[2]) for match in matches if match and service.get("network_mode") != "host"}


def health_check_of(service: dict[str, Any]) -> list[str]:
    test = service.get("healthcheck", {}).get("test", ["NONE"])
    kind, *words = ["CMD-SHELL", test] if isinstance(test, str) else test
    return ["/bin/sh", "-c", " ".join(words)] if kind == "CMD-SHELL" else words


def read_services(file: Path, scratch: Path) -> list[Service]:
    variables = read_variables(file.parent / ".env") | {"PWD": str(file.parent)}
    services = []
    given = {name: service for part in yaml.safe_load_all(file.read_text()) for name, service in (part or {}).get("services", {}).items()}
    for name, service in interpolate(given, variables).items():
        if not REPLACED.search(service.get("image", "")) or service.get("profiles"):
            continue
        mounts = [mount_of(volume, file.parent, scratch) for volume in service.get("volumes") or []]
        entrypoint = service.get("entrypoint")
        specification = Specification(
            names_of(name, service), environment_of(service, file.parent), [mount for mount in mounts if mount],
            words_of(service.get("command") or []), None if entrypoint is None else words_of(entrypoint), service.get("user"),
            service.get("working_dir"), service.get("network_mode") == "host", extra_hosts_of(service), ports_of(service))
        services.append(Service(name, specification, health_check_of(service), list(service.get("depends_on") or [])))
    return services
