"""The command blocks of docs/storage/recovery.md and the pages that it leads to, in their order. The black boxes of backups and restores run each of them."""

import re

from tests.harness.paths import DOCS

PAGE = "".join((DOCS / f"storage/{name}.md").read_text(encoding="utf-8")
               for name in ("recovery", "backups", "restore-topic", "damage", "restore-node", "restore-bucket"))
(BACK_UP, VERIFY, RESTORE_TOPIC, RESTORE_EARLIER, FILL_FROM_BACKUP, ACCEPT_LOSS, RESTORE, RESTORE_TIERED, TAKE_OVER_ALL, ACCEPT_ALL, FROM_SNAPSHOT,
 ACCEPT_METADATA, RESTORE_ALL, FROM_BUCKET, TAKE_OVER, REBUILD) = re.findall(r"(?s)```sh\n(.*?)```", PAGE)
DEV_SETTINGS, _ = re.findall(r"(?s)```properties\n(.*?)```", PAGE)
