"""Our Connect worker beside Apache's, which has a Java transform and the settings of the manual's compose file."""

import re
import subprocess
import unittest
from pathlib import Path

from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connect_api import STRING, cluster_settings
from tests.harness.paths import DOCS

HERE = Path(__file__).parent
PAGE = (DOCS / "connect/connect-clusters.md").read_text()
JAVA_TRANSFORM = {"transforms": "check", "transforms.check.type": "RefuseBad", "value.converter": STRING}


def connect_jars():
    """A folder with the file connectors, which 4.4 does not publish."""
    found = subprocess.run([HERE / "jars.sh", "4.3"], capture_output=True, text=True)
    if found.returncode != 0:
        raise unittest.SkipTest("needs Apache's jars")
    return found.stdout.strip()


def start_both(platform):
    jars, plugin = connect_jars(), Path(platform.folder, "plugins/check")
    (plugin / "META-INF/services").mkdir(parents=True)
    (plugin / "META-INF/services/org.apache.kafka.connect.transforms.Transformation").write_text("RefuseBad\n")
    subprocess.run(["javac", "-proc:none", "-cp", f"{jars}/*", "-d", plugin, HERE / "RefuseBad.java"], check=True)
    settings = dict(re.findall(r"(?m)^      ([a-z.]+)=(.*)", PAGE)) | {"bootstrap.servers": platform.bootstrap, "plugin.path": plugin.parent}
    ours = platform.start("connect", cluster_settings("connect") | {"highwater.file.allowed.paths": platform.folder})
    return ours, ApacheWorker(platform, jars, settings)
