#include "mirror/copier/log_comparison.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/internal/fetch.h"
#include "client/internal/loop.h"
#include "common/link/call.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "common/protocol/messages/offset_for_leader_epoch_request.h"
#include "common/protocol/messages/offset_for_leader_epoch_response.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/legacy.h"
#include "mirror/copier/batch_rewriter.h"
#include "mirror/copier/record_digest.h"
#include "mirror/machine/tombstone_audit.h"

namespace highwater::mirror {
namespace {

using client::ClientError;

constexpr std::int16_t fetch_by_name = 12;  // the last such version
constexpr std::int32_t read_bytes = 256 << 10;

// The committed records of [from, to), or up to the last stable offset if `to` is open_end.
class LogReader {
 public:
  static constexpr Offset open_end = INT64_MAX;

  LogReader(client::Cluster& cluster, std::string_view side, client::GroupPartition partition, Offset from, Offset to)
      : cluster_(&cluster), side_(side), partition_(std::move(partition)), point_{from, from}, to_(to) {}

  bool needs_fill() const { return next_ == records_.size() && point_.position < to_; }
  // Null at the end. Requires !needs_fill().
  const RecordDigest* front() const { return next_ < records_.size() ? &records_[next_] : nullptr; }
  void pop() { ++next_; }
  Epoch last_epoch() const { return point_.epoch; }
  bool has_removed_records() const { return has_removed_records_; }

  io::Task<Result<void>> fill() {
    while (needs_fill()) {
      const auto leader = cluster_->leader(partition_.topic, partition_.index);
      if (!leader) co_return error(ClientError::of(client::missing_leader_error(*cluster_, partition_)));
      const auto channel = co_await cluster_->channel(leader->node);
      if (!channel) co_return error(channel.error());
      messages::FetchRequest request = next_request(leader->epoch);
      const link::CallOptions options{.highest_version = fetch_by_name};
      const auto response = co_await link::call<messages::FetchResponse>(*channel, std::move(request), options);
      if (!response) co_return error(ClientError::of(response.error()));
      const Result<void> taken = take(response->value);
      if (taken) continue;
      // Mirror appends name no leader epoch, so nothing else shows that the target has a new one.
      std::vector<std::string> topics{partition_.topic};
      co_await cluster_->refresh_existing(std::move(topics));
      const auto current = cluster_->leader(partition_.topic, partition_.index);
      if (!current || current->epoch <= leader->epoch) co_return taken;
    }
    co_return Result<void>();
  }

 private:
  std::unexpected<Failure> error(const ClientError& cause) const {
    const std::string what =
        fmt::format("Reading offset {} of {} on the {}", point_.position, partition_.text(), side_);
    return failure(kafka::failed(cause, what).text);
  }

  messages::FetchRequest next_request(Epoch leader_epoch) const {
    messages::FetchRequest request;
    request.max_wait_ms = request.min_bytes = 0;
    request.max_bytes = to_ - point_.position == 1 ? 1 : read_bytes;  // the first batch always comes whole
    request.isolation_level = static_cast<std::int8_t>(client::Isolation::read_committed);
    auto& topic = request.topics.emplace_back();
    topic.topic = partition_.topic;
    auto& entry = topic.partitions.emplace_back();
    entry.partition = partition_.index;
    entry.current_leader_epoch = leader_epoch;
    entry.fetch_offset = point_.position;
    entry.partition_max_bytes = request.max_bytes;
    return request;
  }

  Result<void> take(const messages::FetchResponse& response) {
    if (response.error_code != 0) return error(ClientError::of(api::error_from_wire(response.error_code)));
    // A quota empties a response.
    if (response.responses.size() != 1 || response.responses[0].partitions.size() != 1)
      return response.throttle_time_ms > 0 ? Result<void>() : error(ClientError::of(link::LinkError::malformed));
    const auto& data = response.responses[0].partitions[0];
    if (data.error_code != 0) return error(ClientError::of(api::error_from_wire(data.error_code)));
    client::FetchedBatches fetched{.position = point_.position};
    if (data.aborted_transactions)
      for (const auto& each : *data.aborted_transactions)
        fetched.aborted.push_back({each.producer_id, each.first_offset});
    std::ranges::sort(fetched.aborted, {}, &client::AbortedTransaction::first_offset);
    const ClientError corrupt = ClientError::of(api::ErrorCode::corrupt_message);
    records::BatchScanner scanner(data.records ? data.records->view() : ByteView());
    while (const auto batch = scanner.next()) {
      const records::LegacyView legacy(batch->bytes);
      if (batch->has_header() ? !batch->view().crc_ok() : !legacy.well_formed() || !legacy.crc_ok())
        return error(corrupt);
      const Offset last = batch->has_header() ? batch->view().last_offset() : legacy.last_offset();
      if (last >= point_.position) fetched.batches.push_back(batch->bytes);
      if (last >= to_ - 1) break;
    }
    if (fetched.batches.empty()) {
      if (response.throttle_time_ms > 0) return {};
      if (to_ != open_end) return error(ClientError::of(api::ErrorCode::offset_not_available));
      to_ = point_.position;
      return {};
    }
    const auto rewritten = rewrite(fetched, {point_.position, point_.position});
    auto digests = rewritten ? digest_records(rewritten->batches.view()) : std::nullopt;
    if (!digests) return error(corrupt);
    point_ = rewritten->next;
    has_removed_records_ |= rewritten->has_removed_records;
    records_ = std::move(*digests);
    next_ = 0;
    std::erase_if(records_, [this](const RecordDigest& record) { return record.offset >= to_; });
    const Offset readable = data.last_stable_offset >= 0 ? data.last_stable_offset : data.high_watermark;
    if (to_ == open_end && point_.position >= readable) to_ = point_.position;
    return {};
  }

  client::Cluster* cluster_;
  std::string_view side_;
  client::GroupPartition partition_;
  CopyPoint point_;
  Offset to_;
  std::vector<RecordDigest> records_;
  std::size_t next_ = 0;
  bool has_removed_records_ = false;
};

io::Task<Result<void>> fill_both(LogReader& first, LogReader& second) {
  Result<void> filled = co_await first.fill();
  if (filled) filled = co_await second.fill();
  co_return filled;
}

io::Task<Result<void>> run_audit_pass(LogPair logs, Offset from, Offset to, TombstoneAudit& audit) {
  LogReader source(*logs.source, "source", logs.partition, from, LogReader::open_end);
  LogReader copy(*logs.target, "target", logs.partition, from, to);
  for (;;) {
    if (source.needs_fill() || copy.needs_fill()) {
      const Result<void> filled = co_await fill_both(copy, source);
      if (!filled) co_return std::unexpected(filled.error());
    }
    const RecordDigest* const original = source.front();
    const RecordDigest* const copied = copy.front();
    if (original == nullptr && copied == nullptr) break;
    if (original == nullptr || (copied != nullptr && copied->offset < original->offset)) {
      audit.on_copied_record(*copied);
      copy.pop();
      continue;
    }
    audit.on_later_record(*original);
    if (copied != nullptr && copied->offset == original->offset) copy.pop();
    source.pop();
  }
  // The copy has gone on meanwhile, and may have tombstones that the source has removed since.
  for (LogReader rest(*logs.target, "target", logs.partition, to, LogReader::open_end);; rest.pop()) {
    if (rest.needs_fill()) {
      const Result<void> filled = co_await rest.fill();
      if (!filled) co_return std::unexpected(filled.error());
    }
    if (rest.front() == nullptr) co_return Result<void>();
    audit.on_later_record(*rest.front());
  }
}

}  // namespace

io::Task<Result<std::optional<Offset>>> find_epoch_end(LogPair logs, Epoch epoch) {
  const auto error = [&](const ClientError& cause) {
    return failure(
        kafka::failed(cause, "Checking the leader epoch of " + logs.partition.text() + " on the source").text);
  };
  const auto leader = logs.source->leader(logs.partition.topic, logs.partition.index);
  if (!leader) co_return error(ClientError::of(api::ErrorCode::leader_not_available));
  messages::OffsetForLeaderEpochRequest request;
  request.replica_id = no_node;
  request.topics.emplace_back().topic = logs.partition.topic;
  request.topics.back().partitions.push_back(
      {.partition = logs.partition.index, .current_leader_epoch = leader->epoch, .leader_epoch = epoch});
  const auto channel = co_await logs.source->channel(leader->node);
  if (!channel) co_return error(channel.error());
  const link::CallOptions options;
  const auto response =
      co_await link::call<messages::OffsetForLeaderEpochResponse>(*channel, std::move(request), options);
  if (!response && response.error() == link::LinkError::unsupported) co_return std::nullopt;
  if (!response) co_return error(ClientError::of(response.error()));
  const auto& topics = response->value.topics;
  if (topics.size() != 1 || topics[0].partitions.size() != 1)
    co_return error(ClientError::of(link::LinkError::malformed));
  const auto& end = topics[0].partitions[0];
  const api::ErrorCode code = api::error_from_wire(end.error_code);
  // Before Kafka 2.3, only brokers may ask.
  if (code == api::ErrorCode::cluster_authorization_failed) co_return std::nullopt;
  if (code != api::ErrorCode::none) co_return error(ClientError::of(code));
  if (end.end_offset < 0) co_return std::nullopt;
  co_return end.end_offset;
}

io::Task<Result<bool>> copy_has_records(LogPair logs, Offset from, Offset to) {
  // The last offset nearly always has one, and is cheap to read.
  for (const Offset first : {std::max(from, to - 1), from}) {
    LogReader copy(*logs.target, "target", logs.partition, first, to);
    const Result<void> filled = co_await copy.fill();
    if (!filled) co_return std::unexpected(filled.error());
    if (copy.front() != nullptr) co_return true;
  }
  co_return false;
}

io::Task<Result<bool>> has_removed_records(client::Cluster& source, client::GroupPartition partition, Offset from,
                                           Offset to) {
  std::vector<std::string> topics{partition.topic};
  const auto refreshed = co_await source.refresh_existing(std::move(topics));
  if (!refreshed) co_return failure(kafka::failed(refreshed.error(), "Fetching metadata from the source").text);
  for (LogReader reader(source, "source", partition, from, to);; reader.pop()) {
    if (reader.needs_fill()) {
      const Result<void> filled = co_await reader.fill();
      if (!filled) co_return std::unexpected(filled.error());
    }
    if (reader.has_removed_records() || reader.front() == nullptr) co_return reader.has_removed_records();
  }
}

io::Task<Result<Comparison>> compare_logs(LogPair logs, ComparedRange range) {
  LogReader source(*logs.source, "source", logs.partition, range.from, range.to);
  LogReader copy(*logs.target, "target", logs.partition, range.from, range.to);
  for (LogComparer comparer(range);;) {
    if (source.needs_fill() || copy.needs_fill()) {
      const Result<void> filled = co_await fill_both(copy, source);
      if (!filled) co_return std::unexpected(filled.error());
    }
    const std::optional<Offset> passed = comparer.take(source.front(), copy.front());
    if (!passed) {
      Comparison result = comparer.result();
      result.last_epoch = source.last_epoch();
      co_return result;
    }
    for (LogReader* const reader : {&source, &copy})
      if (reader->front() != nullptr && reader->front()->offset == *passed) reader->pop();
  }
}

// A reader fails if the source's start passes it, so each pass has the same one.
io::Task<Result<std::optional<Offset>>> find_missed_tombstone(LogPair logs, Offset from, Offset to) {
  TombstoneAudit audit(TombstoneAudit::Limits{});
  do {
    audit.begin_pass(from);
    const Result<void> passed = co_await run_audit_pass(logs, from, to, audit);
    if (!passed) co_return std::unexpected(passed.error());
  } while (!audit.end_pass(from));
  co_return audit.stale_offset();
}

}  // namespace highwater::mirror
