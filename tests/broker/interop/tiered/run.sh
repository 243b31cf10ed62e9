#!/usr/bin/env bash
# Tiered storage on MinIO and on emulators of GCS and Azure, and beside Apache Kafka with Aiven's plug-in. Needs Java 17, Maven, micromamba, npm and Go.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
here=tests/broker/interop/tiered
classes=build/interop/tiered
export HIGHWATER=${HIGHWATER:-build/release/bin/highwater}
python3 -m tests.broker.interop.tiered.known_faults_test
python3 -m tests.broker.interop.tiered.changes_test
python3 -m tests.broker.interop.tiered.verify_many --binary "$HIGHWATER"
if python3 -m tests.harness.downloads minio azurite fake-gcs-server; then
  build_support/build.sh release common_test highwater-services
  python3 -m tests.broker.interop.tiered.stores_test
  python3 -m tests.broker.interop.tiered.restore_stores_test
else
  echo "object stores: NOT RUN, MinIO, Azurite or fake-gcs-server could not be installed"
fi
if ! { jars=$(tests/harness/apache/jars.sh) && plug_in=$(tests/harness/apache/jars.sh tiered) && python3 -m tests.harness.downloads minio; }; then
  echo "tiered storage: NOT RUN, Apache Kafka, Aiven's plug-in or MinIO could not be downloaded"
  exit 0
fi
mkdir -p $classes
javac -nowarn -cp "$jars/*" -d $classes $here/TieredLoad.java $here/RestoreLoad.java
common=(--binary "$HIGHWATER" --jars "$jars" --classes "$classes")
python3 -m tests.broker.interop.tiered.wrong_settings_test
python3 -m tests.broker.interop.tiered.kills "${common[@]}"
python3 -m tests.broker.interop.tiered.fences "${common[@]}" --plug-in "$plug_in"
python3 -m tests.broker.interop.tiered.apache_replica "${common[@]}" --plug-in "$plug_in"
python3 -m tests.broker.interop.tiered.compacted_metadata "${common[@]}" --plug-in "$plug_in" ${HIGHWATER_EARLIER:+--released "$HIGHWATER_EARLIER"}
python3 -m tests.broker.interop.tiered.restore_cluster "${common[@]}"
python3 -m tests.broker.interop.tiered.restore_backups "${common[@]}"
python3 -m tests.broker.interop.tiered.restore_apache "${common[@]}" --plug-in "$plug_in"
python3 -m tests.broker.interop.tiered.both_servers "${common[@]}" --plug-in "$plug_in"
python3 -m tests.broker.interop.tiered.both_servers "${common[@]}" --plug-in "$plug_in" --transformed
