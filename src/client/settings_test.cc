#include <doctest/doctest.h>

#include "client/consumer/consumer_settings.h"
#include "client/producer/producer_settings.h"

namespace highwater::client {
namespace {

using Why = WrongSetting::Why;

Why why_of(const Properties& settings) {
  SettingReader reader(settings);
  ProducerOptions producer;
  ConsumerOptions consumer;
  link::ChannelOptions channel;
  read_channel(reader, channel);
  read_producer(reader, producer);
  read_consumer(reader, consumer);
  REQUIRE(reader.wrong().has_value());
  CHECK(settings.contains(reader.wrong()->key));
  return reader.wrong()->why;
}

TEST_CASE("without settings a client is as Kafka's") {
  SettingReader reader({});
  ProducerOptions producer;
  read_producer(reader, producer);
  CHECK(producer.acks == -1);
  CHECK(producer.idempotence == Idempotence::on);
  CHECK(producer.delivery_timeout == Duration::from_seconds(120));
  ConsumerOptions consumer;
  read_consumer(reader, consumer);
  CHECK(consumer.fetch.reset == FetchOptions::Reset::latest);
  CHECK_FALSE(consumer.group.has_value());
  CHECK_FALSE(reader.wrong().has_value());
}

TEST_CASE("who wants fewer acknowledgements gets no idempotence unasked") {
  SettingReader reader({{"acks", " 1 "}, {"max.in.flight.requests.per.connection", "7"}});
  ProducerOptions producer;
  read_producer(reader, producer);
  CHECK(producer.idempotence == Idempotence::off);
  CHECK(producer.limits.in_flight_max == 7);
  CHECK_FALSE(reader.wrong().has_value());
}

TEST_CASE("what is wrong is told by its kind") {
  CHECK(why_of({{"fetch.min.bytes", "x"}}) == Why::no_int32);
  CHECK(why_of({{"fetch.min.bytes", "3000000000"}}) == Why::no_int32);
  CHECK(why_of({{"retry.backoff.ms", "x"}}) == Why::no_int64);
  CHECK(why_of({{"delivery.timeout.ms", "-1"}}) == Why::too_low);
  CHECK(why_of({{"compression.gzip.level", "10"}}) == Why::too_high);
  CHECK(why_of({{"enable.idempotence", "yes"}}) == Why::no_flag);
  CHECK(why_of({{"compression.type", "brotli"}}) == Why::no_choice);
  CHECK(why_of({{"group.id", "g"}, {"group.protocol", "modern"}}) == Why::no_choice);
  CHECK(why_of({{"security.protocol", "TLS"}}) == Why::no_choice);
  CHECK(why_of({{"security.protocol", "SSL"}, {"ssl.truststore.locaton", "ca.pem"}}) == Why::security);
  CHECK(why_of({{"acks", "1"}, {"enable.idempotence", "true"}}) == Why::needs_all_acks);
  CHECK(why_of({{"max.in.flight.requests.per.connection", "6"}}) == Why::too_many_in_flight);
}

TEST_CASE("servers have a port") {
  CHECK(parse_server("PLAINTEXT://[::1]:9092")->host == "::1");
  CHECK(parse_server("localhost:9092")->port == 9092);
  for (const char* wrong : {"localhost", "localhost:", ":9092", "localhost:70000", ""})
    CHECK_FALSE(parse_server(wrong));
}

}  // namespace
}  // namespace highwater::client
