#include "client/producer/producer_settings.h"

#include <algorithm>

namespace highwater::client {
namespace {

using Why = WrongSetting::Why;

constexpr std::size_t in_flight_with_sequences = 5;
constexpr std::size_t busy_batch_bytes = 256 * 1024;
constexpr Duration topic_idle_min = Duration::from_seconds(5);  // as in Java

constexpr std::array<std::pair<std::string_view, records::Codec>, 5> codecs = {{{"none", records::Codec::none},
                                                                                {"gzip", records::Codec::gzip},
                                                                                {"snappy", records::Codec::snappy},
                                                                                {"lz4", records::Codec::lz4},
                                                                                {"zstd", records::Codec::zstd}}};
constexpr std::array<std::pair<std::string_view, std::int16_t>, 4> acks = {
    {{"all", -1}, {"-1", -1}, {"0", 0}, {"1", 1}}};

void read_batching(SettingReader& reader, ProducerOptions& producer) {
  BatchLimits& limits = producer.limits;
  limits.bytes_max = static_cast<std::size_t>(reader.int32("batch.size", 16'384));
  limits.linger = reader.milliseconds("linger.ms", 5);
  limits.memory_bytes = static_cast<std::size_t>(reader.int64("buffer.memory", 32 << 20, 0, INT64_MAX / 2));
  limits.record_bytes_max = static_cast<std::size_t>(reader.int32("max.request.size", 1 << 20));
  // Batches and requests grow under load unless their size is set.
  if (!reader.has("batch.size")) limits.busy_bytes_max = busy_batch_bytes;
  if (reader.has("max.request.size")) producer.request_bytes_max = limits.record_bytes_max;
  if (reader.flag("partitioner.ignore.keys", "false")) producer.partitioning = Partitioning::sticky;
  if (reader.word("partitioner.class", "").ends_with("RoundRobinPartitioner"))
    producer.partitioning = Partitioning::round_robin;
  if (!reader.flag("partitioner.rack.aware", "false")) return;
  const std::string rack = reader.text("client.rack", "");
  if (rack.empty())
    reader.refuse(
        {.key = "partitioner.rack.aware", .value = "true", .why = Why::invalid, .reason = "it needs client.rack"});
  if (producer.partitioning != Partitioning::round_robin) producer.preferred_rack = rack;
}

}  // namespace

void read_producer(SettingReader& reader, ProducerOptions& producer) {
  producer.acks = reader.choice("acks", acks, "all");
  producer.transactions.id = reader.text("transactional.id", "");
  producer.retries = reader.int32("retries", INT32_MAX);
  const bool allows_idempotence = producer.acks == -1 && (producer.retries > 0 || !producer.transactions.id.empty());
  const bool idempotent = reader.flag("enable.idempotence", allows_idempotence ? "true" : "false");
  if (idempotent && producer.retries == 0) producer.retries = INT32_MAX;  // setting_warnings() reports it
  if (idempotent && producer.acks != -1)
    reader.refuse({.key = "enable.idempotence", .value = "true", .why = Why::needs_all_acks, .choices = {}});
  producer.idempotence = idempotent && producer.acks == -1 ? Idempotence::on : Idempotence::off;
  const std::int32_t in_flight = reader.int32("max.in.flight.requests.per.connection", 5, 1);
  producer.limits.in_flight_max = static_cast<std::size_t>(in_flight);
  if (idempotent && producer.limits.in_flight_max > in_flight_with_sequences)
    reader.refuse({.key = "max.in.flight.requests.per.connection",
                   .value = std::to_string(in_flight),
                   .why = Why::too_many_in_flight,
                   .choices = {}});
  producer.transactions.timeout_ms = reader.int32("transaction.timeout.ms", 60'000);
  producer.block_max = producer.transactions.patience = reader.milliseconds("max.block.ms", 60'000);
  producer.transactions.backoff = reader.milliseconds("retry.backoff.ms", 100);
  if (!producer.transactions.id.empty() && !idempotent)
    reader.refuse(
        {.key = "transactional.id", .value = producer.transactions.id, .why = Why::needs_idempotence, .choices = {}});
  producer.codec = reader.choice("compression.type", codecs, "none");
  producer.levels = {.gzip = reader.int32("compression.gzip.level", -1, -1, 9),
                     .lz4 = reader.int32("compression.lz4.level", 9, 1, 17),
                     .zstd = reader.int32("compression.zstd.level", 3, -131'072, 22)};
  producer.delivery_timeout = Duration::from_ms(reader.int32("delivery.timeout.ms", 120'000));
  producer.request_timeout_ms = reader.int32("request.timeout.ms", 30'000);
  producer.backoff_min = reader.milliseconds("retry.backoff.ms", 100);
  producer.backoff_max = std::max(reader.milliseconds("retry.backoff.max.ms", 1'000), producer.backoff_min);
  producer.topic_idle_max = std::max(reader.milliseconds("metadata.max.idle.ms", 300'000), topic_idle_min);
  read_batching(reader, producer);
}

}  // namespace highwater::client
