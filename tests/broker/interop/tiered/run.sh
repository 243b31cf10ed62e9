#!/usr/bin/env bash
# Tiered storage on MinIO and on emulators of GCS and Azure, and beside Apache Kafka with Aiven's plug-in. Needs Java 17, Maven, micromamba, npm and Go.
set -euo pipefail
cd "$(dirname "$0")/../../.."
here=tests/interop/tiered
classes=build/interop/tiered
export HIGHWATER=${HIGHWATER:-build/release/bin/highwater}
python3 $here/known_faults_test.py
python3 $here/changes_test.py
python3 $here/verify_many.py --binary "$HIGHWATER"
if python3 tests/interop/connect/downloads.py minio azurite fake-gcs-server; then
  build_support/build.sh release object_store_test highwater-services
  python3 $here/stores_test.py
  python3 $here/restore_stores_test.py
else
  echo "object stores: NOT RUN, MinIO, Azurite or fake-gcs-server could not be installed"
fi
if ! { jars=$(tests/support/apache/jars.sh) && plug_in=$(tests/support/apache/jars.sh tiered) && python3 tests/interop/connect/downloads.py minio; }; then
  echo "tiered storage: NOT RUN, Apache Kafka, Aiven's plug-in or MinIO could not be downloaded"
  exit 0
fi
mkdir -p $classes
javac -nowarn -cp "$jars/*" -d $classes $here/TieredLoad.java $here/RestoreLoad.java
common=(--binary "$HIGHWATER" --jars "$jars" --classes "$classes")
python3 $here/wrong_settings_test.py
python3 $here/kills.py "${common[@]}"
python3 $here/fences.py "${common[@]}" --plug-in "$plug_in"
python3 $here/restore_cluster.py "${common[@]}"
python3 $here/restore_apache.py "${common[@]}" --plug-in "$plug_in"
python3 $here/both_servers.py "${common[@]}" --plug-in "$plug_in"
python3 $here/both_servers.py "${common[@]}" --plug-in "$plug_in" --transformed
