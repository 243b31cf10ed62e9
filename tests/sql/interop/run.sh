#!/usr/bin/env bash
# run.sh [FOLDER]: the SQL server with published clients, against PostgreSQL, under crashes, on Apache's brokers, and on a folder of REST cases.
# SQL_REST_CASES also names that folder.
set -euo pipefail
cases=${1:-${SQL_REST_CASES:-}}
cases=${cases:+$(realpath "$cases")}
cd "$(dirname "$0")/../../.."
source tests/harness/steps.sh
build_support/build.sh release highwater highwater-services
python=build/interop/sql/bin/python
if [ ! -e build/interop/sql/complete ]; then
  python3 -m venv build/interop/sql
  $python -m pip install -q --disable-pip-version-check fastavro==1.14.0 grpcio-tools==1.86.0 httpx==0.27.2 \
    ksql-python-ng==0.29.0.1 ksqldb==1.0.1
  touch build/interop/sql/complete
fi
step $python -m tests.sql.interop.python_clients
step $python -m tests.sql.interop.nexmark_answers
step $python -m tests.sql.interop.live_packages
step $python -m tests.sql.interop.tpch
if compgen -G '/usr/lib/postgresql/*/bin/postgres' > /dev/null; then
  step $python -m tests.sql.interop.oracle --seeds 20
  step $python -m tests.sql.interop.oracle --chains --seeds 500
  step $python -m tests.sql.interop.package_index
  step $python -m tests.sql.interop.package_chain
  step $python -m tests.sql.interop.postgres_drivers
  step $python -m tests.sql.interop.postgres_tools
  step $python -m tests.sql.interop.dbt_project
  step $python -m tests.sql.interop.captured_view
  step $python -m tests.sql.interop.captured_answers
  step $python -m tests.sql.interop.captured_order
  step $python -m tests.sql.interop.stale_views
  step $python -m tests.sql.interop.captured_types
  step $python -m tests.sql.interop.committed_states
  step $python -m tests.sql.interop.large_transaction
  if [ -x /usr/sbin/mariadbd ]; then
    step $python -m tests.sql.interop.committed_states --database mariadb
  else
    echo "NOT RUN: committed states of MariaDB, which need Debian's mariadb-server"
  fi
else
  echo "NOT RUN: the comparisons with PostgreSQL, which need Debian's postgresql"
fi
step $python -m tests.sql.interop.join_crashes
if jars=$(tests/harness/apache/jars.sh); then
  step $python -m tests.sql.interop.join_crashes --jars "$jars"
  if compgen -G '/usr/lib/postgresql/*/bin/postgres' > /dev/null; then
    step $python -m tests.sql.interop.committed_states --jars "$jars" --nodes 1 --partitions 2 --packages 300 --accounts 300 --reads 3000 --kills worker server-briefly
  fi
else
  echo "NOT RUN: the SQL server on Apache's brokers"
fi
if [ -n "$cases" ]; then
  step $python -m tests.sql.interop.rest_conformance "$cases"
else
  echo "NOT RUN: the REST cases, because SQL_REST_CASES names no folder"
fi
report_steps
