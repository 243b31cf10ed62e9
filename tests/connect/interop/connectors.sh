#!/usr/bin/env bash
# connectors.sh [PART...] | parts: the connectors against real servers, and beside Debezium. The default is every part.
# Needs Debian's postgresql with its decoderbufs, pgbouncer, mariadb-server and percona-toolkit, Java 17, Maven, micromamba and pip.
set -euo pipefail
cd "$(dirname "$0")/../../.."
parts=(targets iceberg postgres mysql histories debezium upgrades pipelines migrations)

part_targets() {
  python3 -m tests.connect.interop.real_targets_test
  python3 -m tests.connect.interop.search_copies_test
  python3 -m tests.connect.interop.minio_access_test
  python3 -m tests.connect.interop.package_pipeline
}

part_iceberg() {
  python3 -m tests.connect.interop.iceberg_test
  python3 -m tests.connect.interop.iceberg_rules_test
  python3 -m tests.connect.interop.iceberg_changes_test
  python3 -m tests.connect.interop.iceberg_minio_test
  build_support/build.sh release iceberg_scan_print
  python3 -m tests.connect.interop.iceberg_scan_test
}

part_postgres() {
  python3 -m tests.connect.support.postgres_copy
  python3 -m tests.connect.interop.capture_versions_test
  python3 -m tests.connect.interop.capture_backlog_test
}

part_mysql() {
  local test flavor
  # `make test` runs these on MariaDB.
  for test in tests/connect/blackbox/{,jdbc_}mysql_*_test.py; do
    HIGHWATER_MYSQL_FLAVOR=mysql python3 -m "tests.connect.blackbox.$(basename "$test" .py)"
  done
  for flavor in mariadb mysql; do
    python3 -m tests.connect.support.mysql_ddl --flavor $flavor
    HIGHWATER_MYSQL_FLAVOR=$flavor python3 -m tests.connect.support.mysql_copy
  done
}

part_histories() {
  python3 -m tests.connect.support.history_copies
  python3 -m tests.connect.interop.search_histories
}

part_debezium() {
  local check
  for check in debezium_events mysql_events mysql_handover debezium_histories; do
    python3 -m tests.connect.interop.$check --jars "$jars"
  done
  python3 -m tests.connect.interop.apache_migration
  python3 -m tests.connect.interop.exactly_once_migration --jars "$jars"
}

part_upgrades() {
  python3 -m tests.connect.interop.sinks_upgrade_test
  python3 -m tests.connect.interop.verify_old_copies_test
  python3 -m tests.connect.interop.mysql_upgrade_test
  python3 -m tests.connect.interop.postgres_upgrade_test
  python3 -m tests.connect.interop.snapshot_upgrade_test
}

part_pipelines() {
  python3 -m tests.connect.interop.copies_pipeline
  python3 -m tests.connect.interop.mysql_pipeline
  python3 -m tests.connect.interop.verified_pipeline --source postgres
  python3 -m tests.connect.interop.verified_pipeline --source mysql
}

part_migrations() {
  if ! command -v pt-online-schema-change > /dev/null; then
    echo "migrations: NOT RUN, percona-toolkit is missing"
    return
  fi
  python3 -m tests.connect.interop.migrated_pipeline --source postgres
  python3 -m tests.connect.interop.migrated_pipeline --source mysql --partitions 3
}

if [ "${1:-}" = parts ]; then
  printf '%s\n' "${parts[@]}"
  exit
fi
[ $# -gt 0 ] || set -- "${parts[@]}"
for part in "$@"; do
  declare -F "part_$part" > /dev/null || { echo "There is no part named $part. The parts are: ${parts[*]}" >&2; exit 2; }
done
if ! compgen -G '/usr/lib/postgresql/*/bin/postgres' > /dev/null || ! PATH=$PATH:/usr/sbin type pgbouncer mariadbd > /dev/null; then
  echo "connectors: NOT RUN, they need Debian's postgresql, pgbouncer and mariadb-server"
  exit 0
fi
if ! { jars=$(tests/harness/apache/jars.sh 4.3) && python3 -m tests.harness.downloads; }; then
  echo "connectors: NOT RUN, a server could not be downloaded"
  exit 0
fi
for part in "$@"; do "part_$part"; done
