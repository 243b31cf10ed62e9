#!/usr/bin/env bash
# The connectors against real servers, and beside Debezium. Needs Debian's postgresql, pgbouncer and mariadb-server, Java 17, Maven, micromamba and pip.
set -euo pipefail
cd "$(dirname "$0")/../../.."
here=tests/interop/connect
if compgen -G '/usr/lib/postgresql/*/bin/postgres' > /dev/null && PATH=$PATH:/usr/sbin command -v pgbouncer > /dev/null; then
  python3 tests/support/postgres_copy.py
else
  echo "copy oracle: NOT RUN, PostgreSQL or PgBouncer is missing"
fi
if ! { compgen -G '/usr/lib/postgresql/*/bin/postgres' > /dev/null && jars=$(tests/support/apache/jars.sh) && python3 $here/downloads.py; }; then
  echo "connectors: NOT RUN, PostgreSQL is missing or a server could not be downloaded"
  exit 0
fi
python3 $here/real_targets_test.py
python3 $here/minio_access_test.py
python3 $here/debezium_events.py --jars "$jars"
python3 $here/package_pipeline.py
python3 $here/iceberg_test.py
python3 $here/iceberg_rules_test.py
python3 $here/iceberg_changes_test.py
python3 $here/iceberg_minio_test.py
build_support/build.sh release iceberg_scan_print
python3 $here/iceberg_scan_test.py
if ! PATH=$PATH:/usr/sbin command -v mariadbd > /dev/null; then
  echo "MySQL and MariaDB: NOT RUN, mariadb-server is missing"
  exit 0
fi
# `make test` runs these on MariaDB.
for test in tests/blackbox/{,jdbc_}mysql_*_test.py; do
  HIGHWATER_MYSQL_FLAVOR=mysql python3 "$test"
done
for flavor in mariadb mysql; do
  python3 tests/support/mysql_ddl.py --flavor $flavor
  HIGHWATER_MYSQL_FLAVOR=$flavor python3 tests/support/mysql_copy.py
done
python3 $here/capture_versions_test.py
python3 tests/support/history_copies.py
python3 $here/mysql_events.py --jars "$jars"
python3 $here/mysql_handover.py --jars "$jars"
python3 $here/mysql_pipeline.py
for source in postgres mysql; do
  python3 $here/verified_pipeline.py --source $source
done
python3 $here/verify_old_copies_test.py
