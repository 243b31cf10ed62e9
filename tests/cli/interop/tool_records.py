"""Command lines of the tools that write and read records, as in tool_lines.py. Behind ` <<< ` stands what the tool reads:
\\n and \\t mean what they say."""

_IN = "kafka-console-producer --bootstrap-server {b} --sync --topic"
_OUT = "kafka-console-consumer --bootstrap-server {b} --timeout-ms 15000 --topic"

_WINDOWED = ("--partition 0 --offset 0 --max-messages 1 --formatter-property value.deserializer.window.size.ms=500 --formatter-property "
             "value.deserializer.windowed.inner.deserializer.class=org.apache.kafka.common.serialization.Serdes$StringSerde "
             "--value-deserializer org.apache.kafka.streams.kstream")
_KEYS = "kafka-producer-perf-test --bootstrap-server {b} --topic numbered --num-records 5 --payload-monotonic --throughput -1"

RECORDS = f"""
kafka-topics --bootstrap-server {{b}} --create --topic words --partitions 1
kafka-topics --bootstrap-server {{b}} --create --topic keyed --partitions 3
{_IN} words <<< one\\ntwo\\nthree\\n
{_IN} words <<< without a line end
{_IN} words --compression-codec <<< pressed\\n
{_IN} words --compression-codec zstd <<< pressed harder\\n
{_IN} words --compression-codec brotli <<< never\\n
{_IN} words --request-required-acks 1 <<< acknowledged by one\\n
{_IN} words --request-required-acks 7 <<< never\\n
{_IN} words --reader-property parse.key=true --reader-property key.separator=: <<< a:1\\nb:2\\n
{_IN} words --reader-property parse.key=true <<< no key\\n
{_IN} words --reader-property parse.key=true --reader-property ignore.error=true <<< no key, and no matter\\n
{_IN} words --reader-property parse.headers=true <<< h1:v1,h2:v2\\tbody\\n
{_IN} words --reader-property parse.headers=true --reader-property parse.key=true --reader-property null.marker=NULL <<< h:NULL\\tNULL\\tNULL\\n
{_IN} words --reader-property parse.headers=true <<< h1\\tbody\\n
{_IN} words --reader-property headers.delimiter=, --reader-property headers.separator=, <<< never\\n
{_IN} words --property parse.key=true <<< old\\tname\\n
{_IN} words --property parse.key=true --reader-property parse.key=true <<< never\\n
{_IN} words --line-reader no.such.Reader <<< never\\n
{_IN} words --command-property max.request.size=100 <<< {"x" * 200}\\n
{_IN} words --command-property acks=0 --reader-property parse.key=false <<< acks of the option win\\n
{_IN} keyed --reader-property parse.key=true <<< k1\\t1\\nk2\\t2\\nk3\\t3\\nk4\\t4\\nk5\\t5\\nk6\\t6\\n
{_IN} re/fused <<< never\\n
kafka-console-producer --bootstrap-server {{b}} <<< never
kafka-console-producer --topic words <<< never
kafka-console-producer --bootstrap-server localhost --topic words <<< never
kafka-console-producer --bootstrap-server {{b}} --topic words --no <<< never
kafka-get-offsets --bootstrap-server {{b}} --topic words
kafka-get-offsets --bootstrap-server {{b}} --topic keyed
{_OUT} words --from-beginning --max-messages 14
{_OUT} words --from-beginning --max-messages 14 --formatter-property print.key=true --formatter-property print.headers=true
{_OUT} words --from-beginning --max-messages 14 --formatter-property print.offset=true --formatter-property print.partition=true --formatter-property print.timestamp=true
{_OUT} words --from-beginning --max-messages 3 --formatter-property print.value=false --formatter-property print.offset=true
{_OUT} words --from-beginning --max-messages 3 --formatter-property print.epoch=true --formatter-property print.delivery=true
{_OUT} words --partition 0 --offset 2 --max-messages 2
{_OUT} words --partition 0 --offset earliest --max-messages 1
{_OUT} words --partition 0 --from-beginning --max-messages 1 --formatter-property key.separator=| --formatter-property print.key=true --formatter-property null.literal=nothing
{_OUT} words --partition 0 --offset -3 --max-messages 1
{_OUT} words --partition 0 --offset soon --max-messages 1
{_OUT} words --partition 0 --offset 1 --from-beginning
{_OUT} words --offset 1
{_OUT} words --include w.*
{_OUT} words --from-beginning --max-messages 1 --property print.key=true
{_OUT} words --from-beginning --command-property auto.offset.reset=latest
{_OUT} words --from-beginning --max-messages 1 --isolation-level read_committed
{_OUT} words --from-beginning --max-messages 0
{_OUT} words --from-beginning --max-messages 2 --key-deserializer org.apache.kafka.common.serialization.LongDeserializer
kafka-topics --bootstrap-server {{b}} --create --topic windows
kafka-console-producer --bootstrap-server {{b}} --topic windows <<< key2222222211111111
{_OUT} windows {_WINDOWED}.TimeWindowedDeserializer
{_OUT} windows {_WINDOWED}.SessionWindowedDeserializer
kafka-topics --bootstrap-server {{b}} --list --topic (?!wo)[a-z&&[^a-v]].*(?<=s)
{_OUT} words --group words-readers --partition 0
{_OUT} words --group a --command-property group.id=b
kafka-console-consumer --bootstrap-server {{b}} --include wor.s --from-beginning --max-messages 2 --timeout-ms 15000
kafka-console-consumer --bootstrap-server {{b}}
kafka-console-consumer --topic words
kafka-console-consumer --no
*{_OUT} keyed --from-beginning --max-messages 6 --formatter-property print.key=true --formatter-property print.partition=true
*{_OUT} keyed --from-beginning --max-messages 6 --group keyed-readers
kafka-consumer-groups --bootstrap-server {{b}} --describe --group keyed-readers
*{_OUT} keyed --max-messages 6 --group keyed-later --command-property auto.offset.reset=earliest --command-property group.protocol=consumer
kafka-consumer-groups --bootstrap-server {{b}} --describe --group keyed-later
kafka-verifiable-producer --bootstrap-server {{b}} --topic words --max-messages 3
kafka-verifiable-producer --bootstrap-server {{b}} --topic words --max-messages 3 --value-prefix 7 --repeating-keys 2 --acks 1
kafka-verifiable-producer --bootstrap-server {{b}} --topic words --max-messages 2 --message-create-time 1600000000000
kafka-verifiable-producer --bootstrap-server {{b}} --topic words --acks 5
kafka-verifiable-producer --bootstrap-server {{b}}
kafka-verifiable-producer --topic words
kafka-verifiable-producer --no
kafka-verifiable-consumer --bootstrap-server {{b}} --topic words --group-id verified --max-messages 5
kafka-verifiable-consumer --bootstrap-server {{b}} --topic words --group-id verified --max-messages 3 --verbose --close-timeout 60000
kafka-verifiable-consumer --bootstrap-server {{b}} --topic words --group-id modern-verified --max-messages 3 --group-protocol consumer
kafka-verifiable-consumer --bootstrap-server {{b}} --topic words
kafka-verifiable-consumer --no
kafka-consumer-perf-test --bootstrap-server {{b}} --topic words --num-records 10 --timeout 5000
kafka-consumer-perf-test --bootstrap-server {{b}} --topic words --messages 10 --timeout 5000 --hide-header
kafka-consumer-perf-test --bootstrap-server {{b}} --topic words --num-records 1000 --timeout 2000 --group perf
kafka-consumer-perf-test --bootstrap-server {{b}} --topic words --num-records 10 --show-detailed-stats --timeout 5000
kafka-consumer-perf-test --bootstrap-server {{b}} --topic words
kafka-consumer-perf-test --bootstrap-server {{b}} --num-records 10
kafka-consumer-perf-test --bootstrap-server {{b}} --topic words --num-records 10 --messages 10
kafka-consumer-perf-test --no
kafka-e2e-latency --bootstrap-server {{b}} --topic timed --num-records 3 --producer-acks all --record-size 10
kafka-e2e-latency --bootstrap-server {{b}} --topic timed --num-records 2 --producer-acks 1 --record-size 0 --record-key-size 5 --num-headers 2 --record-header-key-size 3 --record-header-size -1
kafka-e2e-latency {{b}} timed 2 all 10
kafka-e2e-latency {{b}} timed 2
kafka-e2e-latency --bootstrap-server {{b}} --topic timed --num-records 2 --producer-acks 0 --record-size 10
kafka-e2e-latency --bootstrap-server {{b}} --topic timed --num-records 0 --producer-acks 1 --record-size 10
kafka-e2e-latency --bootstrap-server {{b}} --topic timed --num-records x --producer-acks 1 --record-size 10
kafka-e2e-latency --bootstrap-server {{b}} --topic timed
kafka-e2e-latency --topic timed --no
kafka-e2e-latency
kafka-get-offsets --bootstrap-server {{b}} --topic timed
kafka-producer-perf-test --topic words --num-records 0 --record-size 1 --throughput -1 --bootstrap-server {{b}}
kafka-producer-perf-test --topic words --num-records 5 --record-size 0 --throughput -1 --bootstrap-server {{b}}
kafka-producer-perf-test --topic words --num-records 5 --record-size 1 --throughput -1
kafka-producer-perf-test --topic words --num-records 5 --record-size 1 --throughput fast --bootstrap-server {{b}}
kafka-producer-perf-test --topic words --num-records 5 --record-size 1 --payload-monotonic --throughput -1 --bootstrap-server {{b}}
kafka-producer-perf-test --topic words --num-records 5 --warmup-records 5 --record-size 1 --throughput -1 --bootstrap-server {{b}}
kafka-producer-perf-test --topic words --num-records 5 --payload-file {{files}}/topic.properties --throughput -1 --bootstrap-server {{b}}
kafka-producer-perf-test --topic words --num-records 5 --payload-file {{files}}/nothing --throughput -1 --bootstrap-server {{b}}
kafka-topics --bootstrap-server {{b}} --create --topic numbered
{_KEYS} --key-distribution range --record-key-range 3
{_KEYS} --key-distribution random --record-key-range 1 --random-seed 7
{_OUT} numbered --partition 0 --offset 0 --max-messages 10 --formatter-property print.key=true
{_KEYS} --key-distribution range
{_KEYS} --key-distribution range --record-key-range 0
{_KEYS} --key-distribution normal --record-key-range 3
{_KEYS} --record-key-range 3
"""
