#include "broker/engine/quorum/raft/snapshot_downloader.h"

#include <fmt/core.h>

#include <utility>

#include "common/link/call.h"
#include "common/protocol/messages/fetch_snapshot_request.h"
#include "common/protocol/messages/fetch_snapshot_response.h"

namespace highwater::engine {

io::Task<Result<void>> SnapshotDownloader::download(SnapshotId id) {
  auto part = co_await files_.open(snapshots_.part_path(id), io::OpenMode::create_truncate);
  if (!part.has_value())
    co_return failure(
        fmt::format("{} cannot be written ({})", snapshots_.part_path(id), io::io_error_text(part.error())));
  auto fetched = co_await copy_snapshot(id, **part);
  if (fetched.has_value()) fetched = co_await snapshots_.adopt(id, **part);
  // The next attempt may fetch a newer snapshot under another name, and would leave this file behind.
  if (!fetched.has_value()) co_await snapshots_.remove_part(id);
  co_return fetched;
}

// All pieces must come from one leader, since the next leader may have other bytes in the same snapshot. So every
// request names the epoch in which the copy began: a later leader refuses it.
io::Task<Result<void>> SnapshotDownloader::copy_snapshot(SnapshotId id, io::File& part) {
  const Epoch epoch = driver_.raft().epoch();
  std::uint64_t position = 0;
  for (std::uint64_t size = 1; position < size;) {
    auto channel = co_await link_.fetch_channel();
    if (channel == nullptr || !status_.running())
      co_return failure("the leader was lost while its snapshot was being fetched");
    messages::FetchSnapshotRequest request;
    request.cluster_id = wire::Text(options_.cluster_id);
    request.replica_id = options_.node;
    request.max_bytes = link_.options().snapshot_fetch_bytes_max;
    auto& topic = request.topics.emplace_back();
    topic.name = metadata_topic_name;
    auto& wanted = topic.partitions.emplace_back();
    wanted.current_leader_epoch = epoch;
    wanted.snapshot_id = {id.end_offset, id.epoch};
    wanted.position = static_cast<std::int64_t>(position);
    wanted.replica_directory_id = options_.directory_id;
    const link::CallOptions call_options;
    auto response =
        co_await link::call<messages::FetchSnapshotResponse>(std::move(channel), std::move(request), call_options);
    if (!response.has_value() || !status_.running())
      co_return failure("the leader was lost while its snapshot was being fetched");
    const auto& topics = response->value.topics;
    if (response->value.error_code != 0 || topics.size() != 1 || topics[0].partitions.size() != 1)
      co_return failure("the leader did not return its snapshot");
    const auto& piece = topics[0].partitions[0];
    if (piece.error_code != 0)
      co_return failure(fmt::format("the leader did not return its snapshot ({})",
                                    api::error_name(api::error_from_wire(piece.error_code))));
    const ByteView bytes = piece.unaligned_records.view();
    const bool fits = piece.position == static_cast<std::int64_t>(position) && piece.size > 0 && !bytes.empty() &&
                      static_cast<std::uint64_t>(piece.size) <= snapshot_bytes_max &&
                      position + bytes.size() <= static_cast<std::uint64_t>(piece.size);
    if (!fits) co_return failure("a chunk of the leader's snapshot does not follow the previous chunk");
    size = static_cast<std::uint64_t>(piece.size);
    std::vector<Slice> slices(1, Slice::copy_of(bytes));
    auto written = co_await part.write(position, std::move(slices));
    if (!written.has_value())
      co_return failure(
          fmt::format("{} cannot be written ({})", snapshots_.part_path(id), io::io_error_text(written.error())));
    position += bytes.size();
  }
  co_return Result<void>{};
}

}  // namespace highwater::engine
