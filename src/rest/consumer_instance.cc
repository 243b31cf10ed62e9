#include "rest/consumer_instance.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/base64.h"
#include "common/http/server/json_body.h"
#include "common/http/server/usage.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"

namespace highwater::rest {
namespace {

// The response grows by doubling, and base64 or escapes enlarge the bytes.
constexpr std::size_t response_copies = 3;
constexpr std::size_t record_envelope_bytes = 128;
constexpr std::size_t header_envelope_bytes = 24;
// A paused consumer starts with nothing fetched, and would never return a record to callers that do not wait.
constexpr Duration resumed_timeout_min = Duration::from_ms(500);
constexpr Duration stale_refusal_time = Duration::from_seconds(5);  // longer than the pause between two logins

std::size_t payload_bytes(const kafka::Received& record) {
  return record.key.value_or("").size() + record.value.value_or("").size();
}

std::size_t header_bytes(const kafka::Received& record) {
  std::size_t bytes = 0;
  for (const kafka::Header& header : record.headers)
    bytes += header_envelope_bytes + header.key.size() + header.value.value_or("").size();
  return bytes;
}

void append_headers(const kafka::Received& record, std::string& out) {
  out += R"(,"headers":[)";
  for (const kafka::Header& header : record.headers) {
    out += out.ends_with('[') ? R"({"key":)" : R"(,{"key":)";
    append_json_string(out, header.key);
    out += header.value ? fmt::format(R"(,"value":"{}"}})", crypto::encode_base64(*header.value)) : R"(,"value":null})";
  }
  out += ']';
}

Outcome<void> checked(const kafka::Result<void>& result) {
  if (!result) return refuse(result.error());
  return {};
}

std::unexpected<ApiError> not_assigned(const kafka::Partition& partition) {
  return refuse(Code::illegal_state, fmt::format("Illegal state: No current assignment for partition {}-{}",
                                                 partition.topic, partition.index));
}

// Consumer::seek() would ask the brokers for each partition alone.
Outcome<kafka::Offsets> with_ends_looked_up(kafka::Consumer& consumer, kafka::Offsets offsets) {
  for (const std::int64_t end : {kafka::earliest, kafka::latest}) {
    kafka::Partitions partitions;
    for (const auto& [partition, offset] : offsets)
      if (offset == end) partitions.insert(partition);
    if (partitions.empty()) continue;
    const kafka::Result<kafka::Offsets> found = consumer.offsets_for(partitions, end);
    if (!found) return refuse(found.error());
    for (const auto& [partition, offset] : *found) offsets[partition] = offset;
  }
  return offsets;
}

std::string_view schema_header(const kafka::Received& record, serde::RecordPart part) {
  const std::string_view name = part == serde::RecordPart::key ? serde::key_schema_header : serde::value_schema_header;
  std::string_view value;
  for (const kafka::Header& header : record.headers)
    if (header.key == name) value = header.value.value_or("");
  return value;
}

}  // namespace

ConsumerInstance::ConsumerInstance(kafka::Consumer consumer, const Options& options)
    : embedding_(options.embedding),
      timeout_(options.timeout),
      prefetch_bytes_max_(options.prefetch_bytes),
      consumer_(std::move(consumer)) {}

Outcome<void> ConsumerInstance::check_mode(Mode next) const {
  if (mode_ == Mode::none || mode_ == next) return {};
  return refuse(Code::illegal_state,
                "Illegal state: Subscription to topics, partitions and pattern are mutually exclusive. Delete the "
                "subscription first.");
}

Outcome<void> ConsumerInstance::subscribe(const std::vector<std::string>& topics) {
  if (topics.empty()) return unsubscribe();
  const std::lock_guard lock(mutex_);
  if (auto allowed = check_mode(Mode::topics); !allowed) return allowed;
  if (topics == topics_) return {};
  if (auto done = checked(consumer_.subscribe(topics)); !done) return done;
  mode_ = Mode::topics;
  topics_ = topics;
  return {};
}

Outcome<void> ConsumerInstance::subscribe_pattern(const std::string& pattern) {
  const std::lock_guard lock(mutex_);
  if (auto allowed = check_mode(Mode::pattern); !allowed) return allowed;
  const kafka::Result<void> done = consumer_.subscribe_pattern(pattern);
  if (!done && done.error().kind == kafka::Error::Kind::config) return refuse(Code::invalid_body, done.error().text);
  if (done) mode_ = Mode::pattern;
  return checked(done);
}

Outcome<void> ConsumerInstance::assign(const kafka::Partitions& partitions) {
  if (partitions.empty()) return unsubscribe();
  const std::lock_guard lock(mutex_);
  if (auto allowed = check_mode(Mode::assigned); !allowed) return allowed;
  if (partitions == consumer_.assignment()) return {};
  if (auto done = checked(consumer_.assign(partitions)); !done) return done;
  mode_ = Mode::assigned;
  return {};
}

Outcome<void> ConsumerInstance::unsubscribe() {
  const std::lock_guard lock(mutex_);
  mode_ = Mode::none;
  topics_.clear();
  return checked(consumer_.unsubscribe());
}

std::vector<std::string> ConsumerInstance::subscription() {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> topics = topics_;
  if (mode_ != Mode::pattern) return topics;
  for (const kafka::Partition& partition : consumer_.assignment())
    if (topics.empty() || topics.back() != partition.topic) topics.push_back(partition.topic);
  return topics;
}

Outcome<kafka::Records> ConsumerInstance::wait_for_records(Duration timeout, http::Exchange& exchange) {
  const auto waiting = std::make_shared<std::weak_ptr<ConsumerInstance>>(weak_from_this());
  exchange.on_close([while_waiting = std::weak_ptr(waiting)] {
    if (const auto weak = while_waiting.lock())
      if (const auto self = weak->lock()) self->consumer_.wakeup();
  });
  const Instant deadline = io::read_monotonic() + timeout;
  for (;;) {
    const Duration left = std::max(deadline - io::read_monotonic(), Duration{});
    auto records = consumer_.poll(kafka::Milliseconds(left.ms()));
    if (!records && records.error().code == api::wire_code(api::ErrorCode::sasl_authentication_failed) &&
        io::read_monotonic() < stale_refusals_end_) {
      HW_TRY(checked(consumer_.resume(pause_all())));
      continue;
    }
    if (!records) return refuse(records.error());
    if (!records->empty() || left.ms() == 0 || is_closing_ || exchange.is_closed()) return std::move(*records);
  }
}

Outcome<ConsumerInstance::Fetched> ConsumerInstance::fetch(const Fetch& wanted, http::Exchange& exchange) {
  const std::lock_guard lock(mutex_);
  if (is_closing_) return refuse(Code::consumer_not_found, "Consumer instance not found.");
  if (mode_ == Mode::none)
    return refuse(Code::illegal_state, "Illegal state: The consumer has no subscription and no assignment.");
  if (std::exchange(registry_, wanted.registry) != wanted.registry)
    deserializer_.emplace(registry_, serde::DeserializerOptions{.format = format_of(embedding_)});
  if (is_renewed_.exchange(false)) stale_refusals_end_ = io::read_monotonic() + stale_refusal_time;
  const bool was_paused = !consumer_.paused().empty();
  prefetched_ = exchange.request().reservation();
  const auto poll_and_encode = [&]() -> Outcome<Fetched> {
    HW_TRY(reserved(prefetched_.resize(expected_fetch_bytes())));
    if (was_paused) HW_TRY(checked(consumer_.resume(consumer_.paused())));
    const Duration timeout = was_paused ? std::max(wanted.timeout, resumed_timeout_min) : wanted.timeout;
    // Only one poll may return records: the next one would allow them to be committed.
    HW_ASSIGN(const kafka::Records records, wait_for_records(timeout, exchange));
    return encode(records, wanted, exchange);
  };
  Outcome<Fetched> fetched = poll_and_encode();
  keep_or_drop_prefetched(exchange.request());
  last_fetch_end_ = io::read_monotonic();
  return fetched;
}

Outcome<ConsumerInstance::Fetched> ConsumerInstance::encode(const kafka::Records& records, const Fetch& wanted,
                                                            const http::Exchange& exchange) {
  http::Reservation response = exchange.request().reservation(), scratch = exchange.request().reservation();
  Fetched fetched{"["};
  Outcome<void> appended;
  std::size_t bytes = 0;
  for (const kafka::Received& record : records) {
    const std::size_t size = payload_bytes(record) + (wanted.with_headers ? header_bytes(record) : 0);
    bytes += size;
    if (fetched.records > 0 && bytes > wanted.max_bytes) break;
    const std::size_t size_before = fetched.json.size();
    if (fetched.records > 0) fetched.json += ',';
    appended = reserved(response.resize(response_copies * (size_before + size)));
    if (appended) appended = append_record(record, wanted, fetched.json, scratch);
    if (!appended) {
      fetched.json.resize(size_before);
      break;
    }
    ++fetched.records;
  }
  if (fetched.records > 0) record_bytes_ = bytes / fetched.records + record_envelope_bytes;
  if (exchange.is_closed()) fetched = {"["};
  rewind(std::span(records.begin(), records.size()).subspan(fetched.records));
  if (!appended && fetched.records == 0) return refuse(appended.error());
  fetched.json += ']';
  return fetched;
}

std::size_t ConsumerInstance::expected_fetch_bytes() const {
  std::size_t records = 0;
  for (const kafka::Partition& partition : consumer_.assignment()) {
    const std::optional<std::int64_t> lag = consumer_.lag(partition);
    if (!lag || (*lag > 0 && record_bytes_ == 0)) return prefetch_bytes_max_;
    records += static_cast<std::size_t>(std::clamp<std::int64_t>(*lag, 0, INT32_MAX));
  }
  return std::min(std::min(records, prefetch_bytes_max_) * record_bytes_, prefetch_bytes_max_);
}

void ConsumerInstance::reserve_prefetch(const http::Request& request) {
  const std::lock_guard lock(mutex_);
  if (prefetched_.bytes() > 0) return;
  prefetched_ = request.reservation();
  keep_or_drop_prefetched(request);
}

// Idle consumers must not hold the memory that requests need.
void ConsumerInstance::keep_or_drop_prefetched(const http::Request& request) {
  prefetched_.force(0);
  if (request.usage->has_headroom() && prefetched_.resize(prefetch_bytes_max_)) return;
  pause_all();
}

void ConsumerInstance::drop_prefetched() {
  const std::unique_lock lock(mutex_, std::try_to_lock);
  if (!lock || prefetched_.bytes() == 0) return;
  prefetched_.force(0);
  pause_all();
}

kafka::Partitions ConsumerInstance::pause_all() {
  kafka::Partitions assigned = consumer_.assignment();
  static_cast<void>(consumer_.pause(assigned));  // only a poll, which needs the lock, takes partitions away
  return assigned;
}

void ConsumerInstance::rewind(std::span<const kafka::Received> unsent) {
  kafka::Offsets first;
  for (const kafka::Received& record : unsent)
    first.try_emplace({std::string(record.topic), record.partition}, record.offset);
  // Fails only for a partition that was lost, whose position no longer counts.
  for (const auto& [partition, offset] : first) static_cast<void>(consumer_.seek(partition, offset));
}

Outcome<void> ConsumerInstance::append_record(const kafka::Received& record, const Fetch& wanted, std::string& out,
                                              http::Reservation& scratch) {
  out += R"({"topic":)";
  append_json_string(out, record.topic);
  for (const serde::RecordPart part : {serde::RecordPart::key, serde::RecordPart::value}) {
    const std::string_view name = part == serde::RecordPart::key ? "key" : "value";
    out += fmt::format(R"(,"{}":)", name);
    if (const auto appended = append_data(record, part, out, scratch); !appended)
      return refuse(
          appended.error().at(fmt::format("Cannot read the {} of {}-{} at offset {} (seek past it to continue)", name,
                                          record.topic, record.partition, record.offset)));
  }
  out += fmt::format(R"(,"partition":{},"offset":{})", record.partition, record.offset);
  if (wanted.with_timestamps)
    out += fmt::format(R"(,"timestamp":{})", record.timestamp < 0 ? "null" : std::to_string(record.timestamp));
  if (wanted.with_headers) append_headers(record, out);
  out += '}';
  return {};
}

Outcome<void> ConsumerInstance::append_data(const kafka::Received& record, serde::RecordPart part, std::string& out,
                                            http::Reservation& scratch) {
  const bool is_key = part == serde::RecordPart::key;
  const std::optional<std::string_view>& bytes = is_key ? record.key : record.value;
  const std::string_view header = schema_header(record, part);
  if (!bytes) {
    out += "null";
  } else if (embedding_ == Embedding::binary) {
    out += '"' + crypto::encode_base64(*bytes) + '"';
  } else if (!deserializer_) {
    const auto json = http::parse_json(*bytes, scratch);
    if (!json && json.error().status != 400) return refuse(json.error());
    if (!json && !is_key) return refuse(Code::kafka_error, "not JSON: " + json.error().message);
    (json ? *json : Json(*bytes)).dump_to(out);
  } else if (is_key && header.empty() && !serde::schema_id_of(*bytes)) {
    append_json_string(out, *bytes);  // text keys are common beside values with a schema
  } else {
    const auto json = deserializer_->to_json(*bytes, serde::JsonStyle::standard, header, {record.topic, part});
    if (!json && json.error().is_retriable()) return refuse(json.error());
    if (!json) return refuse(Code::kafka_error, json.error().text);
    out += *json;
  }
  return {};
}

Outcome<kafka::Offsets> ConsumerInstance::offsets_at(const kafka::Partitions& partitions, std::int64_t timestamp) {
  const std::lock_guard lock(mutex_);
  const kafka::Partitions assigned = consumer_.assignment();
  for (const kafka::Partition& partition : partitions)
    if (!assigned.contains(partition)) return not_assigned(partition);
  auto offsets = consumer_.offsets_for(partitions, timestamp);
  if (!offsets) return refuse(offsets.error());
  return std::move(*offsets);
}

Outcome<void> ConsumerInstance::seek(const kafka::Offsets& offsets) {
  const std::lock_guard lock(mutex_);
  const kafka::Partitions assigned = consumer_.assignment();
  for (const auto& [partition, offset] : offsets)
    if (!assigned.contains(partition)) return not_assigned(partition);
  HW_ASSIGN(const kafka::Offsets positions, with_ends_looked_up(consumer_, offsets));
  // Otherwise each seek would start another fetch of all partitions.
  kafka::Partitions running;
  for (const auto& [partition, offset] : positions) running.insert(partition);
  for (const kafka::Partition& partition : consumer_.paused()) running.erase(partition);
  HW_TRY(checked(consumer_.pause(running)));
  Outcome<void> done;
  for (auto each = positions.begin(); done && each != positions.end(); ++each)
    done = checked(consumer_.seek(each->first, each->second));
  const Outcome<void> resumed = checked(consumer_.resume(running));
  return done ? resumed : done;
}

Outcome<void> ConsumerInstance::commit(const kafka::Offsets& offsets) {
  if (offsets.empty()) return {};
  const std::lock_guard lock(mutex_);
  return checked(consumer_.commit(offsets));
}

Outcome<void> ConsumerInstance::commit_positions() {
  const std::lock_guard lock(mutex_);
  return checked(consumer_.commit());
}

Outcome<kafka::Offsets> ConsumerInstance::committed(const kafka::Partitions& partitions) {
  auto offsets = consumer_.committed(partitions);
  if (!offsets) return refuse(offsets.error());
  return std::move(*offsets);
}

void ConsumerInstance::close() {
  is_closing_ = true;
  consumer_.wakeup();
  const std::lock_guard lock(mutex_);
  static_cast<void>(consumer_.close());  // after a failed commit, the group reads the records again
}

}  // namespace highwater::rest
