"""The command blocks of docs/storage/recovery.md, in their order. The black boxes of backups and restores run each of them."""

import re

from tests.harness.paths import DOCS

PAGE = (DOCS / "storage/recovery.md").read_text(encoding="utf-8")
(BACK_UP, VERIFY, RESTORE_TOPIC, RESTORE_EARLIER, FILL_FROM_BACKUP, ACCEPT_LOSS, RESTORE, RESTORE_TIERED, TAKE_OVER_ALL, ACCEPT_ALL, FROM_SNAPSHOT,
 ACCEPT_METADATA, RESTORE_ALL, FROM_BUCKET, TAKE_OVER, REBUILD) = re.findall(r"(?s)```sh\n(.*?)```", PAGE)
DEV_SETTINGS, _ = re.findall(r"(?s)```properties\n(.*?)```", PAGE)
