#include "cli/verify/replica_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/link/call.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {

namespace {

using api::ErrorCode;

constexpr std::int32_t fetch_bytes = 1 << 20;
constexpr std::int8_t read_committed = 1;
constexpr Duration patience = Duration::from_seconds(15);

}  // namespace

void ReplicaStream::read_local_part(Offset local_start) {
  part_ = Part::local;
  start_ = local_start;
}

std::unexpected<Failure> ReplicaStream::damage(Offset offset) const {
  if (part_ != Part::remote)
    return failure(fmt::format("the replica on broker {} is damaged at offset {}", broker_, offset));
  return failure(fmt::format("the remote segment with offset {} is damaged; the log of broker {} names the object",
                             offset, broker_));
}

Result<ReplicaStream::Fetched> ReplicaStream::fetch(Offset from, std::int32_t max_bytes) {
  const auto channel = session_->wait(session_->cluster().channel(broker_));
  if (!channel.has_value()) return failure(fmt::format("broker {} cannot be reached", broker_));
  messages::FetchRequest request;
  const bool is_stable = from < last_stable_offset_;
  request.isolation_level = is_stable ? read_committed : 0;
  request.max_bytes = max_bytes;
  auto& topic = request.topics.emplace_back();
  topic.topic_id = partition_.topic_id;
  auto& wanted = topic.partitions.emplace_back();
  wanted.partition = partition_.index;
  wanted.fetch_offset = from;
  wanted.partition_max_bytes = max_bytes;
  const auto response = session_->wait(link::call<messages::FetchResponse>(*channel, std::move(request), {}));
  if (!response.has_value()) return failure(fmt::format("broker {} does not respond", broker_));
  const messages::FetchResponse& value = response->value;
  if (value.error_code != 0) return Fetched{.error = api::error_from_wire(value.error_code)};
  if (value.responses.empty() || value.responses.front().partitions.empty())
    return Fetched{.error = ErrorCode::throttling_quota_exceeded};
  const auto& data = value.responses.front().partitions.front();
  if (data.error_code != 0) return Fetched{.error = api::error_from_wire(data.error_code)};
  start_ = std::max(start_, data.log_start_offset);
  high_watermark_ = data.high_watermark;
  last_stable_offset_ = data.last_stable_offset;
  if (!data.records.has_value() || data.records->empty()) {
    // Compaction may have left nothing below the last stable offset.
    if (!is_stable || part_ != Part::whole) return Fetched{};
    last_stable_offset_ = 0;
    return fetch(from, max_bytes);
  }
  Fetched fetched{.records = Slice::copy_of(data.records->view())};
  if (!is_stable) return fetched;
  std::multimap<Offset, ProducerId> aborted;
  if (data.aborted_transactions.has_value())
    for (const auto& txn : *data.aborted_transactions) aborted.emplace(txn.first_offset, txn.producer_id);
  fetched.filter.emplace(std::move(aborted));
  return fetched;
}

// Only a successful fetch tells the log start offset of a follower.
Result<void> ReplicaStream::open(Offset end) {
  Attempts attempts(session_->reactor(), patience);
  for (;;) {
    const auto fetched = fetch(end, 1);
    if (!fetched.has_value()) return std::unexpected(fetched.error());
    const ErrorCode error = fetched->error;
    if (error == ErrorCode::none && high_watermark_ >= end) break;
    if (error != ErrorCode::topic_authorization_failed && attempts.again()) continue;
    if (error == ErrorCode::none || error == ErrorCode::offset_out_of_range || error == ErrorCode::offset_not_available)
      return failure(fmt::format("broker {} has not reached offset {}", broker_, end));
    const std::string text = fmt::format("broker {} responds with {}", broker_, api::error_name(error));
    return failure(session_->explain(refused_by_broker(error, text), "fetch").text);
  }
  next_ = std::max(next_, start_);
  return {};
}

Result<const LogEntry*> ReplicaStream::peek(Offset end) {
  while (entries_.empty() && next_ < end)
    if (auto filled = fill(end); !filled.has_value()) return std::unexpected(std::move(filled.error()));
  return entries_.empty() || entries_.front().offset >= end ? nullptr : &entries_.front();
}

Result<void> ReplicaStream::fill(Offset end) {
  Attempts attempts(session_->reactor(), patience);
  for (bool has_told = false;;) {
    const auto fetched = fetch(next_, fetch_bytes);
    if (!fetched.has_value()) return std::unexpected(fetched.error());
    const ErrorCode error = fetched->error;
    if (error == ErrorCode::none && !fetched->records.empty()) return decode(*fetched);
    if (error == ErrorCode::none && high_watermark_ >= end && part_ == Part::whole) {
      next_ = end;
      return {};
    }
    if (error == ErrorCode::corrupt_message) return damage(next_);
    // Retention may have overtaken the reader.
    if (const Offset before = next_; error == ErrorCode::offset_out_of_range && open(end) && next_ > before) return {};
    if (error == ErrorCode::kafka_storage_error && !std::exchange(has_told, true))
      complain("Broker {} cannot read offset {}; trying again for {} s.\n", broker_, next_, patience.ms() / 1000);
    if (attempts.again()) continue;
    if (part_ == Part::remote)
      return failure(fmt::format("the remote segment with offset {} cannot be read ({}); see the log of broker {}",
                                 next_, error == ErrorCode::none ? "no records" : api::error_name(error), broker_));
    if (error == ErrorCode::none) return failure(fmt::format("broker {} has not reached offset {}", broker_, end));
    return failure(fmt::format("broker {} responds with {} at offset {}", broker_, api::error_name(error), next_));
  }
}

// Apache brokers return damaged bytes as they are.
Result<void> ReplicaStream::decode(Fetched fetched) {
  const Offset from = next_;
  records::BatchScanner scanner(fetched.records.view());
  AbortFilter* filter = fetched.filter.has_value() ? &*fetched.filter : nullptr;
  while (const auto batch = scanner.next()) {
    const Offset last = batch->has_header() ? batch->view().last_offset() : batch->first_field();
    const std::size_t entries_before = entries_.size();
    if (last < next_ || last == INT64_MAX || !add_entries(*batch, compaction_, filter, entries_)) {
      entries_.resize(entries_before);
      break;
    }
    next_ = last + 1;
  }
  if (next_ == from) return damage(from);
  while (!entries_.empty() && entries_.front().offset < from) entries_.pop_front();
  return {};
}

}  // namespace highwater::tools
