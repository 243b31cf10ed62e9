"""`generate.py HIGHWATER FOLDER` writes the pages of docs/reference from what the running programs say. highwater-services must lie
beside HIGHWATER. The pages hold no version and nothing of this machine."""

import os
import sys
import tempfile
from pathlib import Path

from build_support.reference import commands, connector_settings, metrics, sql_functions
from build_support.reference.dev_cluster import DevCluster
from tests.harness.servers import free_ports

# By default, a share consumer gets its partitions only after five seconds.
QUICK_SHARE_GROUPS = ("--override=group.share.min.heartbeat.interval.ms=100", "--override=group.share.heartbeat.interval.ms=100")


def generate(program: str, output: Path) -> None:
    with (tempfile.TemporaryDirectory(prefix="highwater-reference-") as folder,
          DevCluster(program, Path(folder, "source"), "--nodes", "2", "--no-services", "--override", "highwater.http.listeners=http://localhost:0",
                     port=free_ports(4)) as source,
          DevCluster(program, Path(folder, "cluster"), "--secure", "--tiered", *QUICK_SHARE_GROUPS) as cluster):
        pages = {"commands.md": commands.page(program),
                 "connector-settings.md": connector_settings.page(cluster.service("Connect")),
                 "sql-functions.md": sql_functions.page(cluster.service("SQL server")),
                 "metrics.md": metrics.page(cluster, source)}
    for name, lines in pages.items():
        (output / name).write_text("\n".join(lines), encoding="utf-8")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    generate(os.path.abspath(sys.argv[1]), Path(sys.argv[2]))
