"""Schemas and calls for tests of the Schema Registry."""

import json
import urllib.parse


def quoted(text):
    return urllib.parse.quote(text, safe="")


def record(name="Order", **fields):
    """An Avro record. A field is a type, or (type, default)."""
    listed = [{"name": key, "type": value[0], "default": value[1]} if isinstance(value, tuple) else {"name": key, "type": value}
              for key, value in fields.items()]
    return json.dumps({"type": "record", "name": name, "fields": listed}, separators=(",", ":"))


def ok(response):
    assert response.status == 200, response
    return response.json()


def register(registry, subject, schema, query="", **members):
    return registry.post(f"/subjects/{quoted(subject)}/versions{query}", {"schema": schema} | members)


def dump(registry):
    """What the registry says about all its content."""
    versions = []
    while page := ok(registry.get(f"/schemas?deleted=true&offset={len(versions)}")):
        versions += page
    paths = ["/subjects", "/subjects?deleted=true", "/contexts", "/config", "/mode"]
    for version in versions:
        subject = quoted(version["subject"])
        paths += [f"/config/{subject}", f"/mode/{subject}",
                  f"/schemas/ids/{version['id']}?subject={subject}&fetchMaxId=true",
                  f"/schemas/ids/{version['id']}/versions?subject={subject}&deleted=true"]
    return {"versions": versions} | {path: registry.get(path).json() for path in dict.fromkeys(paths)}
