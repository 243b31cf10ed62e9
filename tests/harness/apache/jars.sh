#!/usr/bin/env bash
# jars.sh [old|3.8|3.9|4.3|jdbc|avro|tiered]: prints the folder that holds Apache Kafka's published jars, fetching them once through Maven; `old` for a
# broker of the ZooKeeper days, `3.8`, `3.9` and `4.3` for those releases, `jdbc` for a plugin of Kafka Connect that writes into databases,
# `avro` for Apache Avro, `tiered` for Aiven's tiered storage plug-in.
# Exit status 3 with one line on stderr when Java, Maven or their registry is not to be had: callers print NOT RUN then.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
case ${1:-} in
  old) pom=old.xml jars=${HIGHWATER_OLD_APACHE_JARS:-$HOME/.cache/highwater/apache-kafka-2.8.2} ;;
  3.8) pom=3.8.xml jars=$HOME/.cache/highwater/apache-kafka-3.8.1 ;;
  3.9) pom=3.9.xml jars=$HOME/.cache/highwater/apache-kafka-3.9.2 ;;
  4.3) pom=4.3.xml jars=$HOME/.cache/highwater/apache-kafka-4.3.1 ;;
  jdbc) pom=jdbc.xml jars=$HOME/.cache/highwater/connect-jdbc-3.2.0 ;;
  avro) pom=avro.xml jars=$HOME/.cache/highwater/apache-avro-1.12.0 ;;
  tiered) pom=tiered.xml jars=$HOME/.cache/highwater/aiven-tiered-storage-1.0.0 ;;
  *) pom=pom.xml jars=${HIGHWATER_APACHE_JARS:-$HOME/.cache/highwater/apache-kafka-4.4.0} ;;
esac

for program in java javac mvn; do
  command -v "$program" > /dev/null || { echo "$program is not installed (Debian: openjdk-17-jdk-headless, maven)" >&2; exit 3; }
done
# Another list of jars is another fetch.
complete="$jars/.complete-$(cksum < "$here/$pom" | cut -d' ' -f1)"
if [ ! -f "$complete" ]; then
  mkdir -p "$jars"
  timeout 600 mvn -q -B -f "$here/$pom" dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$jars" \
    > "$jars/fetch.log" 2>&1 || { echo "Maven could not fetch the jars of $pom; see $jars/fetch.log" >&2; exit 3; }
  touch "$complete"
fi
echo "$jars"
