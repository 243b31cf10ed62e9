#!/usr/bin/env bash
# Address ranges in ACLs and the unregistration of a controller, with Apache's Java client on both servers. Needs Java 17 and Maven.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
classes=build/interop/controller
if ! jars=$(tests/harness/apache/jars.sh); then
  echo "controller: NOT RUN, Apache Kafka could not be downloaded"
  exit 0
fi
mkdir -p $classes
javac -nowarn -cp "$jars/*" -d $classes tests/broker/interop/controller/ControllerAdmin.java
python3 -B -m tests.broker.interop.controller.both_servers --binary "${HIGHWATER:-build/release/bin/highwater}" --jars "$jars" --classes $classes "$@"
