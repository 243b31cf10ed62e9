#include "mirror/cli/partition_reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "client/internal/fetch.h"
#include "common/foundation/base/try.h"
#include "common/link/call.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::mirror_cli {
namespace {

using api::ErrorCode;
using client::ClientError;

constexpr std::int32_t fetch_bytes = 1 << 20;
constexpr std::int16_t last_fetch_with_topic_names = 12;
constexpr Duration retry_time_max = Duration::from_seconds(15);
// A broker that loads records from remote storage answers a fetch that does not wait without them.
constexpr Duration retry_wait = Duration::from_ms(500);

std::uint64_t hash_bytes(ByteView bytes) { return std::hash<std::string_view>()(as_text(bytes)); }

RecordDigest digest_record(const records::Record& record) {
  constexpr std::uint64_t prime = 0x100000001b3;
  const std::uint64_t key = hash_bytes(record.key.bytes);
  std::uint64_t content = 0;
  for (const std::uint64_t part :
       {key, std::uint64_t{record.key.present}, hash_bytes(record.value.bytes), std::uint64_t{record.value.present},
        hash_bytes(record.headers), static_cast<std::uint64_t>(record.timestamp)})
    content = (content ^ part) * prime;
  return {record.offset, record.timestamp, content, record.key.present ? std::optional(key) : std::nullopt,
          !record.value.present};
}

messages::FetchRequest fetch_request(const tools::PartitionName& partition, Uuid id, Offset from, Duration wait) {
  messages::FetchRequest request;
  request.isolation_level = std::to_underlying(client::Isolation::read_committed);
  request.max_wait_ms = static_cast<std::int32_t>(wait.ms());
  request.min_bytes = 1;
  request.max_bytes = fetch_bytes;
  auto& topic = request.topics.emplace_back();
  topic.topic = partition.topic;
  topic.topic_id = id;
  auto& wanted = topic.partitions.emplace_back();
  wanted.partition = partition.index;
  wanted.fetch_offset = from;
  wanted.partition_max_bytes = fetch_bytes;
  return request;
}

std::unexpected<ClientError> broker_error(ErrorCode code) { return std::unexpected(ClientError::of(code)); }

}  // namespace

PartitionReader::PartitionReader(ReadCluster& cluster, tools::PartitionName partition, Uuid topic_id, Offset start,
                                 Offset end)
    : cluster_(cluster),
      partition_(std::move(partition)),
      topic_id_(topic_id),
      log_start_(start),
      stable_end_(end),
      known_end_(end) {}

void PartitionReader::seek(Offset offset) {
  current_.reset();
  batch_.reset();
  legacy_batch_.reset();
  batches_ = records::BatchScanner({});
  next_ = std::max(offset, log_start_);
}

Result<const RecordDigest*> PartitionReader::peek(Offset end) {
  while (!current_ && next_ < std::min(end, stable_end_)) {
    if (batch_ || legacy_batch_) {
      HW_TRY(read_record());
    } else if (const auto batch = batches_.next()) {
      HW_TRY(open_batch(*batch));
    } else {
      HW_TRY(fetch());
    }
  }
  return current_ && current_->offset < end ? &*current_ : nullptr;
}

std::unexpected<Failure> PartitionReader::damage() const {
  return failure(fmt::format("the {} has a damaged batch at offset {}", cluster_.name, next_));
}

Result<void> PartitionReader::open_batch(const records::RawBatch& batch) {
  const records::LegacyView legacy(batch.bytes);
  if (batch.is_current() ? !batch.has_header() || !batch.view().crc_ok() : !legacy.well_formed() || !legacy.crc_ok())
    return damage();
  const Offset last = batch.is_current() ? batch.view().last_offset() : legacy.last_offset();
  if (last < next_ || last == INT64_MAX) return damage();
  batch_end_ = last + 1;
  if (!batch.is_current()) {
    legacy_batch_.emplace(batch.bytes);
  } else if (aborted_.next(batch) == tools::Visibility::aborted || batch.view().is_control()) {
    next_ = batch_end_;
  } else {
    batch_.emplace(batch.view());
  }
  return {};
}

Result<void> PartitionReader::read_record() {
  const auto record = batch_ ? batch_->next() : legacy_batch_->next();
  if (!record || (*record && (*record)->offset >= batch_end_)) return damage();
  if (*record && (*record)->offset >= next_) {
    current_ = digest_record(**record);
    next_ = current_->offset + 1;
    ++cluster_.pace.records;
  } else if (!*record) {
    batch_.reset();
    legacy_batch_.reset();
    next_ = batch_end_;
  }
  return {};
}

Result<void> PartitionReader::fetch() {
  tools::Session& session = cluster_.session;
  session.reactor().run_for({});  // its clock stood still while the other cluster was read
  tools::Attempts attempts(session.reactor(), cluster_.is_failing ? Duration() : retry_time_max);
  for (Duration wait;; wait = retry_wait) {
    const client::ClientResult<bool> advanced = try_fetch(wait);
    if (advanced.value_or(false)) {
      cluster_.is_failing = false;
      return {};
    }
    // The request has waited for the quota's delay.
    if (!advanced && advanced.error().is(ErrorCode::throttling_quota_exceeded)) continue;
    if (advanced || client::is_retriable(client::classify(api::ApiKey::fetch, advanced.error()))) {
      if (attempts.again()) {
        static_cast<void>(session.wait(session.cluster().refresh_existing({partition_.topic})));
        continue;
      }
      cluster_.is_failing = true;
    }
    const ErrorCode code = advanced ? ErrorCode::none : client::code_of(advanced.error());
    const std::string text = fmt::format("the {} cannot be read at offset {}: {}", cluster_.name, next_,
                                         advanced ? "the broker returns no records" : api::error_name(code));
    return failure(session.explain(tools::refused_by_broker(code, text), "fetch", partition_.topic).text);
  }
}

client::ClientResult<bool> PartitionReader::try_fetch(Duration wait) {
  tools::Session& session = cluster_.session;
  if (session.cluster().topic(partition_.topic) == nullptr)
    HW_TRY(session.wait(session.cluster().refresh_existing({partition_.topic})));
  const auto leader = session.cluster().leader(partition_.topic, partition_.index);
  if (!leader || leader->node == no_node) return broker_error(ErrorCode::leader_not_available);
  HW_ASSIGN(const auto channel, session.wait(session.cluster().channel(leader->node)));
  link::CallOptions options{.extra_time = wait};
  if (topic_id_.is_zero()) options.highest_version = last_fetch_with_topic_names;
  const Instant began = session.reactor().now();
  const auto response = session.wait(
      link::call<messages::FetchResponse>(channel, fetch_request(partition_, topic_id_, next_, wait), options));
  if (!response) return std::unexpected(ClientError::of(response.error()));
  const messages::FetchResponse& value = response->value;
  if (value.error_code != 0) return broker_error(api::error_from_wire(value.error_code));
  if (value.responses.empty() || value.responses.front().partitions.empty()) {
    if (value.throttle_time_ms > 0) return broker_error(ErrorCode::throttling_quota_exceeded);
    return false;
  }
  const auto& data = value.responses.front().partitions.front();
  if (api::error_from_wire(data.error_code) == ErrorCode::offset_out_of_range) return skip_removed_records();
  if (data.error_code != 0) return broker_error(api::error_from_wire(data.error_code));
  // A new leader has yet to learn the high watermark.
  if (data.high_watermark < known_end_) return broker_error(ErrorCode::offset_not_available);
  stable_end_ = data.last_stable_offset < 0 ? data.high_watermark : data.last_stable_offset;
  fetched_ = data.records ? Slice::copy_of(data.records->view()) : Slice();
  batches_ = records::BatchScanner(fetched_.view());
  log_start_ = std::max(log_start_, data.log_start_offset);
  std::multimap<Offset, ProducerId> aborted;
  if (data.aborted_transactions)
    for (const auto& transaction : *data.aborted_transactions)
      aborted.emplace(transaction.first_offset, transaction.producer_id);
  aborted_ = tools::AbortFilter(std::move(aborted));

  ReadPace& pace = cluster_.pace;
  session.reactor().run_for(pace.limit.after(fetched_.size(), began) - session.reactor().now());
  pace.progress.tell(pace.records);
  return next_ >= stable_end_ || records::BatchScanner(fetched_.view()).next().has_value();
}

client::ClientResult<bool> PartitionReader::skip_removed_records() {
  tools::Session& session = cluster_.session;
  auto starts = session.wait(client::list_offsets(session.cluster(), {partition_}, client::earliest_timestamp,
                                                  client::Isolation::read_uncommitted));
  HW_ASSIGN(const Offset start, starts[partition_]);
  if (start <= next_) return broker_error(ErrorCode::offset_out_of_range);
  next_ = log_start_ = start;
  return true;
}

}  // namespace highwater::mirror_cli
