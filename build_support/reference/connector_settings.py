"""connector-settings.md, from the config definitions of Connect's REST API."""

import urllib.parse
from typing import NamedTuple

from build_support.reference.markdown import code, header, table, text
from tests.harness.services import Http

SECTIONS = {"Connectors": ("source", "sink"), "Transformations": ("transformation",), "Predicates": ("predicate",),
            "Converters": ("converter", "header_converter")}


class Key(NamedTuple):
    name: str
    type: str
    default: str
    meaning: str


def keys_of(connect: Http, plugin: str) -> list[Key]:
    keys = []
    for key in connect.get(f"/connector-plugins/{urllib.parse.quote(plugin)}/config").json():
        value = key["default_value"]
        default = "required" if key["required"] else "" if value is None else code(repr(value)[1:-1] if not value.isprintable() else value) or "empty"
        keys.append(Key(code(key["name"]), key["type"].lower(), default, text(key["documentation"])))
    return keys


def page(connect: Http) -> list[str]:
    plugins = connect.get("/connector-plugins?connectorsOnly=false").json()
    keys = {plugin["class"]: keys_of(connect, plugin["class"]) for plugin in plugins}
    lines = header("Connector settings", "The keys of the built-in connectors, transformations, predicates and converters, without prefixes such as "
                                         "`iceberg.catalog.*` and without older spellings.")
    for section, kinds in SECTIONS.items():
        lines += [f"## {section}", ""]
        own = {plugin["class"]: keys[plugin["class"]] for plugin in plugins if plugin["type"] in kinds}
        for kind in kinds if section == "Connectors" else ():
            names = [plugin["class"] for plugin in plugins if plugin["type"] == kind]
            common = [key for key in keys[names[0]] if all(key in keys[name] for name in names)]
            lines += [f"### All {kind} connectors", "", *table(Key._fields, common)]
            own |= {name: [key for key in keys[name] if key not in common] for name in names}
        for name, rows in own.items():
            first = next(other for other in own if own[other] == rows)
            lines += [f"### `{name}`", ""]
            if rows and first == name:
                lines += table(Key._fields, rows)
            else:
                lines += [f"The same keys as `{first}`." if rows else "No keys.", ""]
    return lines
