# shellcheck shell=bash source-path=SCRIPTDIR
# apache-connect.sh prepare: writes the stores and logins, in Highwater's image. Without an argument: runs the worker, in Apache's.
source "${0%/*}/common.sh"

# For a properties file, which Java reads as Latin-1.
unicode_escaped() {
  printf %s "$1" | iconv -f UTF-8 -t UTF-16BE | od -An -v -tx1 -w2 | while read -r high low; do printf '\\u%s%s' "$high" "$low"; done
}

prepare_settings
tls=/etc/highwater/tls
# Jetty reads no PEM files. The stores are in the pod's memory, so their password protects nothing.
if [ "${1:-}" = prepare ]; then
  if [ -d $tls ]; then openssl pkcs12 -export -inkey $tls/tls.key -in $tls/tls.crt -passout pass:highwater -out $run/keystore.p12; fi
  if [ -d $tls ]; then csplit -sz -f $run/ca- $tls/ca.crt '/BEGIN CERTIFICATE/' '{*}'; fi
  if [ -e $run/admin.password ]; then
    printf '%s=%s\n' "$ADMIN_USER" "$(unicode_escaped "$(< $run/admin.password)")" > $run/rest.users
    echo "KafkaConnect { org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule required file=\"$run/rest.users\"; };" > $run/rest.jaas
  fi
  exit
fi

rm -f $run/truststore.p12
for file in "$run"/ca-*; do
  grep -qs 'BEGIN CERTIFICATE' "$file" || continue
  keytool -importcert -noprompt -alias "${file##*/}" -file "$file" -keystore $run/truststore.p12 -storepass highwater
done
if [ -e $run/rest.jaas ]; then export KAFKA_OPTS="${KAFKA_OPTS:-} -Djava.security.auth.login.config=$run/rest.jaas"; fi
export LOG_DIR=/tmp
exec /opt/kafka/bin/connect-distributed.sh $chart/worker.properties
