#!/usr/bin/env bash
# The trial of one node in a cluster of Apache Kafka 3.9. Needs Java 17, Maven, Node.js and kcat. HIGHWATER names the binary.
set -euo pipefail
cd "$(dirname "$0")/../../../.."
export HIGHWATER=${HIGHWATER:-$PWD/build/release/bin/highwater}
tools=$PWD/build/monitoring
# Unpacked instead of installed, so that no service starts.
if [ ! -x "$tools/usr/bin/prometheus" ] && ! (mkdir -p "$tools" && cd "$tools" && apt-get -qq download prometheus && dpkg -x prometheus_*.deb .); then
  echo "trial: NOT RUN, Prometheus could not be downloaded"
  exit 0
fi
PATH=$tools/usr/bin:$PATH exec python3 -B -m tests.broker.interop.trial.trial_test "$@"
