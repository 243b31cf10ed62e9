"""The Debian package index as Avro with unions, written without the product's serializers."""

import re
import struct
import subprocess

from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import varint

TOPIC, SUBJECT = "packages", "packages-value"
STRINGS = ("package", "version", "section", "maintainer", "description")
# Only the branch tells the two origins apart: a package that is built from another source, and one that is its own.
ORIGINS = [{"type": "record", "name": name, "fields": [{"name": "name", "type": "string"}]} for name in ("Source", "Binary")]
SCHEMA = {"type": "record", "name": "Package", "fields": [
    *({"name": name, "type": "string"} for name in STRINGS),
    {"name": "homepage", "type": ["null", "string"], "default": None},
    {"name": "installed_size", "type": ["null", "long"], "default": None},
    {"name": "depends", "type": {"type": "array", "items": "string"}},
    {"name": "origin", "type": ORIGINS}]}
KEY_END, RECORD_END = "<end of key>", "<end of record>"


def string(text):
    return varint(len(text.encode())) + text.encode()


def encode(package):
    """`package` is an entry of corpus.packages. The result lacks the registry's prefix."""
    depends = re.findall(r"(?:^|, )([^ ,]+)", package.get("depends", ""))
    return b"".join([
        *(string(package.get(name, "")) for name in STRINGS),
        varint(1) + string(package["homepage"]) if "homepage" in package else varint(0),
        varint(1) + varint(int(package["installed-size"])) if "installed-size" in package else varint(0),
        varint(len(depends)) + b"".join(map(string, depends)) + varint(0) if depends else varint(0),
        varint(0) + string(package["source"].split()[0]) if "source" in package else varint(1) + string(package["package"])])


def write(kcat, schema_id, packages):
    prefix = struct.pack(">bi", 0, schema_id)
    records = b"".join((package["package"] + KEY_END).encode() + prefix + encode(package) + RECORD_END.encode() for package in packages)
    subprocess.run([*kcat, "-P", "-t", TOPIC, "-K", KEY_END, "-D", RECORD_END, "-X", "enable.idempotence=true"], input=records, check=True,
                   timeout=PATIENCE)
