#!/usr/bin/env bash
# Mirrors from, to and beside Apache Kafka. Needs Java 17, Maven, Go and kcat.
set -euo pipefail
cd "$(dirname "$0")/../../.."
source tests/harness/steps.sh
here=tests/mirror/interop
export HIGHWATER=${HIGHWATER:-build/release/bin/highwater}
# MirrorMaker 4.4 is not published.
if ! APACHE_JARS=$(tests/harness/apache/jars.sh 4.3); then
  echo "mirrors: NOT RUN, Apache Kafka could not be downloaded"
  exit 0
fi
export APACHE_JARS APACHE_CLASSES=build/interop/mirror
mkdir -p $APACHE_CLASSES
javac -nowarn -cp "$APACHE_JARS/*" -d $APACHE_CLASSES $here/Mirror{Reader,Writer}.java
step python3 -m tests.mirror.interop.apache_nodes_test
step python3 -m tests.mirror.interop.package_index
javac -nowarn -cp "$APACHE_JARS/*" -d $APACHE_CLASSES $here/TranslateOffsets.java
step python3 -m tests.mirror.interop.mirror_maker_turns_test
javac -nowarn -proc:none -cp "$APACHE_JARS/*" -d $APACHE_CLASSES $here/IndexApplication.java
step python3 -m tests.mirror.interop.application_move
step python3 -m tests.mirror.interop.upgrade_test -v
report_steps
