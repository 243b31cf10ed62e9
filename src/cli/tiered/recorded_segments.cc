#include "cli/tiered/recorded_segments.h"

#include <fmt/format.h>

#include <cstddef>
#include <string>
#include <utility>
#include <variant>

#include "broker/machines/tiering/metadata_records.h"
#include "cli/tiered/commands.h"
#include "client/admin/copies.h"
#include "common/foundation/base/try.h"
#include "common/protocol/records/batch_builder.h"
#include "common/protocol/records/batch_check.h"
#include "common/protocol/records/record_reader.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools::tiered {
namespace {

constexpr std::int32_t metadata_fetch_bytes = 4 << 20;
constexpr std::size_t metadata_batch_bytes = 128 << 10;  // a broker applies a batch in one turn
constexpr records::ReadLimits metadata_limits{.record_max = 16 << 20, .output_max = 64 << 20};

PartitionName metadata_partition(std::int32_t index) { return {std::string(tiering::metadata_topic), index}; }

template <class T>
Result<T> of_metadata(std::string_view verb, Outcome<T> outcome) {
  Result<T> result = as_result(std::move(outcome));
  if (result) return result;
  return failure(fmt::format("{} cannot be {}: {}", tiering::metadata_topic, verb, result.error().text));
}

}  // namespace

Result<bool> RecordedSegments::find_topic() {
  const std::string name(tiering::metadata_topic);
  HW_ASSIGN(Catalog catalog, of_metadata("found", ask_catalog(session_, {name})));
  const Catalog::Topic& topic = catalog.topics[name];
  if (topic.error == api::ErrorCode::topic_authorization_failed)
    return failure(fmt::format("{} cannot be read: {}", name,
                               session_.explain(refused_by_broker(topic.error), "fetch", name).text));
  if (partitions_ > 0 && topic.id != topic_id_) return failure(fmt::format("{} was deleted meanwhile", name));
  topic_id_ = topic.id;
  partitions_ = static_cast<std::int32_t>(topic.leaders.size());
  return partitions_ > 0;
}

Result<void> RecordedSegments::wait_for_topic() {
  for (Attempts attempts = session_.attempts();;) {
    HW_ASSIGN(const bool exists, find_topic());
    if (exists) return {};
    if (!attempts.again())
      return failure(fmt::format("The brokers have not created {}; their logs say why", tiering::metadata_topic));
  }
}

Result<void> RecordedSegments::catch_up() {
  HW_ASSIGN(const bool exists, find_topic());
  if (!exists || tracked_.empty()) return {};
  PartitionNames needed;
  for (const auto& entry : tracked_)
    needed.insert(metadata_partition(tiering::metadata_partition_of(entry.first, partitions_)));
  HW_ASSIGN(const Offsets starts, of_metadata("read", ask_all_offsets(session_, needed, OffsetTime::earliest)));
  HW_ASSIGN(const Offsets ends, of_metadata("read", ask_all_offsets(session_, needed, OffsetTime::latest)));
  for (const auto& [partition, end] : ends) {
    // The topic may have been compacted since the last call.
    if (Offset& position = positions_[partition.index]; position < starts.at(partition)) {
      position = starts.at(partition);
      for (auto& [id, tracked] : tracked_)
        if (tiering::metadata_partition_of(id, partitions_) == partition.index)
          tracked = {.ever_recorded = std::move(tracked.ever_recorded)};
    }
    HW_TRY(read(partition.index, end));
  }
  return {};
}

Result<void> RecordedSegments::read(std::int32_t index, Offset end) {
  const PartitionName partition = metadata_partition(index);
  Offset& position = positions_.at(index);
  for (Attempts attempts = session_.attempts(); position < end;) {
    auto fetch = admin::fetch_batches(session_.admin(), partition, topic_id_, position, metadata_fetch_bytes);
    HW_ASSIGN(const Slice batches,
              of_metadata("read", session_.call("fetch", std::move(fetch), tiering::metadata_topic)));
    const Offset before = position;
    if (const auto applied = apply(batches, position); !applied)
      return failure(fmt::format("{} is damaged at offset {}: {}", partition.text(), position, applied.error().text));
    if (position > before) {
      attempts = session_.attempts();
    } else if (!attempts.again()) {
      return failure(fmt::format("{} returns no records at offset {}", partition.text(), position));
    }
  }
  return {};
}

// Like a broker, it passes over a record that it cannot decode.
Result<void> RecordedSegments::apply(const Slice& batches, Offset& position) {
  records::BatchScanner scanner(batches.view());
  while (const auto raw = scanner.next()) {
    if (!raw->is_current() || !has_valid_checksum(*raw)) return failure("a batch has a wrong checksum");
    const records::BatchView batch = raw->view();
    if (batch.last_offset() < position) continue;
    for (records::RecordReader reader(batch, metadata_limits); !batch.is_control();) {
      const auto record = reader.next();
      if (!record || !record->has_value()) break;
      auto decoded = tiering::decode_record((*record)->value.bytes).value_or(std::nullopt);
      const auto tracked = decoded.has_value() ? tracked_.find(decoded->partition.id) : tracked_.end();
      if (tracked == tracked_.end()) continue;
      if (tracked->first == tiering::claims_partition) {
        claims_.apply(decoded->change);
      } else if (auto* segment = std::get_if<tiering::RemoteSegment>(&decoded->change)) {
        tracked->second.ever_recorded.insert(segment->id);
        tracked->second.index.add(std::move(*segment));
      } else {
        const auto& update = std::get<tiering::SegmentUpdate>(decoded->change);
        tracked->second.index.update(update);
        const tiering::RemoteSegment* updated = tracked->second.index.find(update.id);
        if (updated != nullptr && updated->state == update.state) tracked->second.apache.apply(*updated);
      }
    }
    position = batch.last_offset() + 1;
  }
  return {};
}

Result<void> RecordedSegments::write(const tiering::NamedPartition& partition,
                                     std::span<const tiering::RemoteSegment> segments) {
  const PartitionName target = metadata_partition(tiering::metadata_partition_of(partition.id, partitions_));
  while (!segments.empty()) {
    records::BatchBuilder builder{records::BatchOptions()};
    const std::int64_t now = session_.reactor().wall_now().ms;
    for (; !segments.empty() && builder.size_so_far() < metadata_batch_bytes; segments = segments.subspan(1)) {
      tiering::RemoteSegment started = segments.front();
      started.state = tiering::SegmentState::copy_started;
      started.event_timestamp_ms = now;
      const tiering::SegmentUpdate finished{started.id, tiering::SegmentState::copy_finished, started.broker, now,
                                            std::exchange(started.custom_metadata, std::nullopt)};
      for (const auto& value : {encode_record(partition, started), encode_record(partition, finished)})
        builder.append({.timestamp = now, .value = records::Nullable::of(value)});
    }
    auto append = admin::append_batch(session_.admin(), target, topic_id_, Slice::copy_of(builder.finish()));
    HW_TRY(of_metadata("written", session_.call("produce", std::move(append), tiering::metadata_topic)));
  }
  return {};
}

Result<void> RecordedSegments::write_claims(std::span<const Uuid> ids) {
  const tiering::NamedPartition partition{std::string(tiering::claims_topic), tiering::claims_partition};
  const PartitionName target = metadata_partition(tiering::metadata_partition_of(partition.id, partitions_));
  if (!claims_.marker().has_value())
    return failure(
        fmt::format("this cluster cannot be recorded as the user of the remote store, because {} has no record of the "
                    "store's marker object (an object that the brokers write to identify their store)",
                    tiering::metadata_topic));
  while (!ids.empty()) {
    records::BatchBuilder builder{records::BatchOptions()};
    const WallTime now = session_.reactor().wall_now();
    for (; !ids.empty() && builder.size_so_far() < metadata_batch_bytes; ids = ids.subspan(1))
      for (const tiering::SegmentChange& change : claim_records(ids.front(), *claims_.marker(), no_node, now)) {
        const std::vector<std::uint8_t> value = encode_record(partition, change);
        builder.append({.timestamp = now.ms, .value = records::Nullable::of(value)});
      }
    auto append = admin::append_batch(session_.admin(), target, topic_id_, Slice::copy_of(builder.finish()));
    HW_TRY(of_metadata("written", session_.call("produce", std::move(append), tiering::metadata_topic)));
  }
  return {};
}

}  // namespace highwater::tools::tiered
