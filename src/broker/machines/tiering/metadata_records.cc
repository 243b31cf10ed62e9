#include "broker/machines/tiering/metadata_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <string>
#include <utility>

#include "common/foundation/base/murmur2.h"
#include "common/foundation/base/try.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"
#include "common/protocol/messages/remote_log_segment_metadata_record.h"
#include "common/protocol/messages/remote_log_segment_metadata_update_record.h"

namespace highwater::tiering {

namespace {

using SegmentRecord = messages::RemoteLogSegmentMetadataRecord;
using UpdateRecord = messages::RemoteLogSegmentMetadataUpdateRecord;

constexpr std::uint32_t frame_version = 1;
constexpr std::uint32_t last_type = 3;

// Sets the fields that both types have.
template <class Record, class Change>
std::vector<std::uint8_t> encode_as(Record record, const NamedPartition& partition, const Change& change) {
  record.remote_log_segment_id.topic_id_partition = {wire::Text::borrow(partition.topic), partition.id.topic_id,
                                                     partition.id.index};
  record.remote_log_segment_id.id = change.id;
  record.broker_id = change.broker;
  record.event_timestamp_ms = change.event_timestamp_ms;
  record.remote_log_segment_state = std::to_underlying(change.state);
  if (change.custom_metadata.has_value())
    record.custom_metadata = wire::Blob::borrow(as_bytes(*change.custom_metadata));
  wire::Writer writer;
  writer.uvarint(frame_version);
  writer.uvarint(Record::message_key);
  writer.uvarint(0);
  encode(writer, record, 0);
  return writer.flatten();
}

Result<void> take_fields(const UpdateRecord& /*record*/, SegmentUpdate& /*update*/) { return {}; }

Result<void> take_fields(const SegmentRecord& record, RemoteSegment& segment) {
  if (record.start_offset < 0 || record.end_offset < record.start_offset || record.end_offset == INT64_MAX ||
      record.segment_size_in_bytes < 0)
    return failure("its offsets or its size are invalid");
  segment.base_offset = record.start_offset;
  segment.last_offset = record.end_offset;
  segment.max_timestamp_ms = record.max_timestamp_ms;
  segment.size_bytes = record.segment_size_in_bytes;
  segment.is_txn_index_empty = record.txn_index_empty;
  auto entries = record.segment_leader_epochs;
  std::ranges::sort(entries, {}, &SegmentRecord::SegmentLeaderEpochEntry::leader_epoch);
  log::EpochCache epochs;
  for (const auto& entry : entries)
    if (entry.leader_epoch >= 0 && entry.offset <= record.end_offset)
      epochs.assign(entry.leader_epoch, std::max(entry.offset, record.start_offset));
  if (epochs.entries().empty()) return failure("it has no leader epoch");
  segment.epochs.assign(epochs.entries().begin(), epochs.entries().end());
  return {};
}

template <class Record, class Change>
Result<std::optional<MetadataRecord>> decode_as(wire::Reader& reader) {
  Record record;
  if (!decode(reader, 0, record)) return failure(reader.error());
  const std::int8_t state = record.remote_log_segment_state;
  if (state < 0 || state > std::to_underlying(SegmentState::delete_finished))
    return failure(fmt::format("its state {} is unknown", state));
  Change change;
  change.id = record.remote_log_segment_id.id;
  change.state = static_cast<SegmentState>(state);
  change.broker = record.broker_id;
  change.event_timestamp_ms = record.event_timestamp_ms;
  if (record.custom_metadata.has_value()) change.custom_metadata = std::string(as_text(record.custom_metadata->view()));
  HW_TRY(take_fields(record, change));
  const auto& partition = record.remote_log_segment_id.topic_id_partition;
  return MetadataRecord{{partition.name.str(), {partition.id, partition.partition}}, std::move(change)};
}

// Java's Long.hashCode of one half of the id.
std::uint32_t hash_of_half(const Uuid& id, std::size_t first) {
  std::uint32_t hash = 0;
  for (std::size_t i = first; i < first + 4; ++i) hash = hash << 8 | (id.bytes[i] ^ id.bytes[i + 4]);
  return hash;
}

}  // namespace

std::vector<std::uint8_t> encode_record(const NamedPartition& partition, const SegmentChange& change) {
  const auto* segment = std::get_if<RemoteSegment>(&change);
  if (segment == nullptr) return encode_as(UpdateRecord(), partition, std::get<SegmentUpdate>(change));
  SegmentRecord record;
  record.start_offset = segment->base_offset;
  record.end_offset = segment->last_offset;
  record.max_timestamp_ms = segment->max_timestamp_ms;
  record.segment_size_in_bytes = segment->size_bytes;
  record.txn_index_empty = segment->is_txn_index_empty;
  for (const log::EpochEntry& entry : segment->epochs)
    record.segment_leader_epochs.push_back({entry.epoch, entry.start_offset});
  return encode_as(std::move(record), partition, *segment);
}

Result<std::optional<MetadataRecord>> decode_record(ByteView value) {
  wire::Reader reader(value);
  const std::uint32_t frame = reader.uvarint();
  const std::uint32_t type = reader.uvarint();
  const std::uint32_t version = reader.uvarint();
  if (!reader.ok()) return failure(reader.error());
  if (frame != frame_version || type > last_type || version != 0)
    return failure(fmt::format("frame version {}, type {}, version {} is unknown", frame, type, version));
  if (type == SegmentRecord::message_key) return decode_as<SegmentRecord, RemoteSegment>(reader);
  if (type == UpdateRecord::message_key) return decode_as<UpdateRecord, SegmentUpdate>(reader);
  return std::nullopt;
}

std::int32_t metadata_partition_of(const TopicPartition& partition, std::int32_t count) {
  const std::uint32_t low = hash_of_half(partition.topic_id, 8);
  const std::uint32_t high = hash_of_half(partition.topic_id, 0);
  const std::uint32_t hash = 31 * (31 * (31 + low) + high) + static_cast<std::uint32_t>(partition.index);
  const auto big_endian = std::bit_cast<std::array<std::uint8_t, 4>>(std::byteswap(hash));
  return (murmur2_hash(big_endian) & INT32_MAX) % count;
}

}  // namespace highwater::tiering
