#include "broker/engine/quorum/raft/history_check.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "broker/engine/quorum/metadata_log/damage_check.h"
#include "common/link/call.h"
#include "common/protocol/messages/fetch_request.h"
#include "common/protocol/messages/fetch_response.h"

namespace highwater::engine {

namespace {

using messages::FetchResponse;

// A deposed leader may still get a few late acknowledgements, but resigns within seconds.
constexpr Duration older_leader_time = Duration::from_seconds(10);
constexpr int older_leader_advances = 8;

// Fetches one batch as no replica, so that the leader records no progress. Empty on any error.
io::Task<std::optional<link::Answered<FetchResponse>>> probe(ControllerLink& link,
                                                             std::shared_ptr<link::Channel> channel,
                                                             messages::FetchRequest request, raft::LogEnd from) {
  auto& part = request.topics[0].partitions[0];
  request.replica_state.replica_id = no_node;
  request.max_bytes = part.partition_max_bytes = records::batch_header_size;
  part.fetch_offset = part.high_watermark = from.offset;
  part.last_fetched_epoch = from.epoch;
  const link::CallOptions options;
  auto response = co_await link.raft_call<FetchResponse>(std::move(channel), std::move(request), options);
  if (!response.has_value()) co_return std::nullopt;
  const auto& topics = response->value.responses;
  if (topics.size() != 1 || topics[0].partitions.size() != 1 || topics[0].partitions[0].error_code != 0)
    co_return std::nullopt;
  co_return std::move(*response);
}

// Of the batch that holds `offset`. Empty if that is no longer in the log, or is damaged there.
io::Task<Slice> read_header(LogStore& store, Offset offset) {
  if (offset < store.start()) co_return Slice{};
  ReadLimits limits;
  limits.from = offset;
  limits.upper = store.end();
  limits.max_bytes = records::batch_header_size;
  limits.first = ReadLimits::FirstBatch::whole;
  auto read = co_await store.read(limits);
  if (!read.has_value() || read->slices.empty()) co_return Slice{};
  const auto batch = records::BatchScanner(read->slices[0].view()).next();
  raft::LogEnd end{offset, store.admission().epochs().epoch_at(offset).value_or(no_epoch)};
  if (!batch.has_value() || !check_batches(batch->bytes, end).has_value()) co_return Slice{};
  co_return Slice::copy_of(batch->bytes.first(records::batch_header_size));
}

}  // namespace

io::Task<HistoryCheck::Finding> HistoryCheck::check(std::shared_ptr<link::Channel> channel,
                                                    messages::FetchRequest request, api::ErrorCode error, Epoch epoch) {
  if (error == api::ErrorCode::unknown_leader_epoch && epoch >= 0 && epoch < metadata_log_.end().epoch)
    co_return co_await watch_older_leader(std::move(channel), std::move(request), epoch);
  if (error != api::ErrorCode::none || checked_.lock() == channel) co_return Finding::follow;
  older_ = {};
  const Finding finding = co_await compare_last_committed(channel, std::move(request));
  if (finding == Finding::follow) checked_ = channel;
  co_return finding;
}

// A batch's header has its offset, epoch, time and checksum, so no other history has the same one.
io::Task<HistoryCheck::Finding> HistoryCheck::compare_last_committed(std::shared_ptr<link::Channel> channel,
                                                                     messages::FetchRequest request) {
  const SnapshotId snapshot = metadata_log_.snapshots().newest().value_or(bootstrap_snapshot);
  const Offset committed = metadata_log_.committed();
  if (committed == 0) co_return Finding::follow;
  const Slice header = co_await read_header(metadata_log_.store(), committed - 1);
  raft::LogEnd from{snapshot.end_offset, snapshot.epoch};
  if (!header.empty()) {
    const records::BatchView own(header.view());
    from = {own.base_offset(), own.leader_epoch()};
  }
  const auto response = co_await probe(link_, std::move(channel), std::move(request), from);
  if (!response.has_value()) co_return Finding::ask_again;
  const auto& part = response->value.responses[0].partitions[0];
  if (part.diverging_epoch.end_offset >= 0) co_return Finding::lost;
  // The leader has deleted that part of its log, which leaves nothing to compare.
  if (part.snapshot_id.end_offset >= 0)
    co_return part.snapshot_id.end_offset < from.offset ? Finding::lost : Finding::follow;
  if (header.empty()) co_return Finding::follow;
  if (part.records.has_value() && part.records->view().size() >= header.size())
    co_return std::ranges::equal(header.view(), part.records->view().first(header.size())) ? Finding::follow
                                                                                           : Finding::lost;
  // A new leader has no high watermark at first. Then it has one beyond all that was committed before.
  co_return part.high_watermark >= 0 && part.high_watermark < committed ? Finding::lost : Finding::ask_again;
}

// A majority of the voters has left this leader's epoch. If it goes on committing, they have forgotten that.
io::Task<HistoryCheck::Finding> HistoryCheck::watch_older_leader(std::shared_ptr<link::Channel> channel,
                                                                 messages::FetchRequest request, Epoch epoch) {
  request.topics[0].partitions[0].current_leader_epoch = epoch;
  request.max_wait_ms = 0;
  const raft::LogEnd start;
  const auto response = co_await probe(link_, std::move(channel), std::move(request), start);
  if (!response.has_value()) co_return Finding::follow;
  const Offset high_watermark = response->value.responses[0].partitions[0].high_watermark;
  if (older_.epoch != epoch) older_ = {epoch, reactor_.now(), high_watermark, 0};
  if (high_watermark <= older_.high_watermark) co_return Finding::follow;
  older_.high_watermark = high_watermark;
  ++older_.advances;
  const bool lasts =
      older_.advances >= older_leader_advances && reactor_.now() - older_.first_seen >= older_leader_time;
  co_return lasts ? Finding::lost : Finding::follow;
}

}  // namespace highwater::engine
