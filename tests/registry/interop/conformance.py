"""Checks the registry's compatibility verdicts against a folder of schema pairs, through its HTTP API.

    conformance.py FOLDER [--highwater BINARY | --url URL]

FOLDER has files in the format of Confluent Schema Registry's diff-*.json; a name with "protobuf" holds Protobuf. Each
pair is checked under BACKWARD and, swapped, under FORWARD: first by /compatibility, then by registering it.
"""

import argparse
import contextlib
import json
import pathlib
import sys
import uuid

from tests.harness.paths import BINARY
from tests.harness.services import Http, Platform

POLICIES = {"compatible": "STRICT", "compatible_lenient": "LENIENT"}


class WrongAnswer(Exception):
    pass


def body_of(response):
    if response.status != 200:
        raise WrongAnswer(repr(response))
    return response.json()


def request_for(registry, case, side, schema_type):
    """Registers the side's dependencies, each in a new subject."""
    schema = case[f"{side}_schema"]
    request = {"schemaType": schema_type, "schema": schema if schema_type == "PROTOBUF" else json.dumps(schema), "references": []}
    for dependency in case.get(f"{side}_dependencies", []):
        subject = str(uuid.uuid4())
        body_of(registry.post(f"/subjects/{subject}/versions", request | {"schema": dependency["dependency"]}))
        request["references"].append({"name": dependency["name"], "subject": subject, "version": 1})
    if f"{side}_metadata" in case:
        request["metadata"] = case[f"{side}_metadata"]
    return request


def check_pair(registry, first, second, config, expected):
    subject = str(uuid.uuid4())
    body_of(registry.put(f"/config/{subject}", config))
    body_of(registry.post(f"/subjects/{subject}/versions", first))
    verdict = body_of(registry.post(f"/compatibility/subjects/{subject}/versions/latest?verbose=true", second))
    if verdict["is_compatible"] != expected or not (expected or verdict["messages"]):
        raise WrongAnswer(f"{config}: {verdict}")
    response = registry.post(f"/subjects/{subject}/versions", second)
    if response.status != (200 if expected else 409):
        raise WrongAnswer(f"{config}: {response}")


def check_case(registry, case, schema_type):
    original, update = (request_for(registry, case, side, schema_type) for side in ("original", "update"))
    for key, policy in POLICIES.items():
        if key in case:
            check_pair(registry, original, update, {"compatibility": "BACKWARD", "compatibilityPolicy": policy}, case[key])
            check_pair(registry, update, original, {"compatibility": "FORWARD", "compatibilityPolicy": policy}, case[key])


def check_folder(registry, folder):
    passed = failed = 0
    for path in sorted(folder.glob("*.json")):
        for case in json.loads(path.read_text(encoding="utf-8")):
            try:
                check_case(registry, case, "PROTOBUF" if "protobuf" in path.name else "JSON")
                passed += 1
            except WrongAnswer as error:
                failed += 1
                print("FAIL", path.name, case["description"], error, sep="\t")
    print(f"{passed} of {passed + failed} pairs passed")
    return passed > 0 and failed == 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("--highwater", default=BINARY, help="starts a broker and a registry")
    parser.add_argument("--url", help="a running registry instead; the subjects that are created stay there")
    arguments = parser.parse_args()
    with contextlib.ExitStack() as stack:
        registry = Http(arguments.url) if arguments.url else stack.enter_context(Platform(arguments.highwater)).start("registry")
        return 0 if check_folder(registry, arguments.folder) else 1


if __name__ == "__main__":
    sys.exit(main())
