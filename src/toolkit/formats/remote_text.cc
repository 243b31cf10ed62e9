#include "toolkit/formats/remote_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <expected>
#include <map>

#include "common/foundation/wire/reader.h"
#include "common/protocol/messages/remote_log_segment_metadata_record.h"
#include "common/protocol/messages/remote_log_segment_metadata_snapshot_record.h"
#include "common/protocol/messages/remote_log_segment_metadata_update_record.h"
#include "common/protocol/messages/remote_partition_delete_metadata_record.h"

namespace highwater::tools {
namespace {

using Told = std::expected<std::string, std::string>;

constexpr std::array<std::string_view, 4> segment_states = {"COPY_SEGMENT_STARTED", "COPY_SEGMENT_FINISHED",
                                                            "DELETE_SEGMENT_STARTED", "DELETE_SEGMENT_FINISHED"};
constexpr std::array<std::string_view, 3> deletion_states = {"DELETE_PARTITION_MARKED", "DELETE_PARTITION_STARTED",
                                                             "DELETE_PARTITION_FINISHED"};

template <std::size_t count>
std::string_view state_name(const std::array<std::string_view, count>& names, std::int8_t state) {
  const auto index = static_cast<std::size_t>(state);
  return state >= 0 && index < count ? names[index] : "null";
}

std::string partition_text(const auto& partition) {
  return fmt::format("{}:{}-{}", partition.id.to_text(), partition.name.view(), partition.partition);
}

std::string segment_text(const auto& segment) {
  return fmt::format("RemoteLogSegmentId{{topicIdPartition={}, id={}}}", partition_text(segment.topic_id_partition),
                     segment.id.to_text());
}

std::string custom_text(const auto& custom) {
  return custom ? fmt::format("Optional[CustomMetadata{{{} bytes}}]", custom->view().size()) : "Optional.empty";
}

std::string epochs_text(const auto& epochs) {
  std::map<std::int32_t, std::int64_t> sorted;
  for (const auto& epoch : epochs) sorted[epoch.leader_epoch] = epoch.offset;
  std::string text;
  for (const auto& [epoch, offset] : sorted) text += fmt::format("{}{}={}", text.empty() ? "" : ", ", epoch, offset);
  return '{' + text + '}';
}

std::string text_of(const messages::RemoteLogSegmentMetadataRecord& record) {
  return fmt::format(
      "RemoteLogSegmentMetadata{{remoteLogSegmentId={}, startOffset={}, endOffset={}, brokerId={}, maxTimestampMs={}, "
      "eventTimestampMs={}, segmentLeaderEpochs={}, segmentSizeInBytes={}, customMetadata={}, state={}, "
      "txnIdxEmpty={}}}",
      segment_text(record.remote_log_segment_id), record.start_offset, record.end_offset, record.broker_id,
      record.max_timestamp_ms, record.event_timestamp_ms, epochs_text(record.segment_leader_epochs),
      record.segment_size_in_bytes, custom_text(record.custom_metadata),
      state_name(segment_states, record.remote_log_segment_state), record.txn_index_empty);
}

std::string text_of(const messages::RemoteLogSegmentMetadataSnapshotRecord& record) {
  return fmt::format(
      "RemoteLogSegmentMetadataSnapshot{{segmentId={}, startOffset={}, endOffset={}, maxTimestampMs={}, "
      "segmentLeaderEpochs={}, segmentSizeInBytes={}, customMetadata={}, state={}, txnIdxEmpty={}}}",
      record.segment_id.to_text(), record.start_offset, record.end_offset, record.max_timestamp_ms,
      epochs_text(record.segment_leader_epochs), record.segment_size_in_bytes, custom_text(record.custom_metadata),
      state_name(segment_states, record.remote_log_segment_state), record.txn_index_empty);
}

std::string text_of(const messages::RemoteLogSegmentMetadataUpdateRecord& record) {
  return fmt::format(
      "RemoteLogSegmentMetadataUpdate{{remoteLogSegmentId={}, customMetadata={}, state={}, eventTimestampMs={}, "
      "brokerId={}}}",
      segment_text(record.remote_log_segment_id), custom_text(record.custom_metadata),
      state_name(segment_states, record.remote_log_segment_state), record.event_timestamp_ms, record.broker_id);
}

std::string text_of(const messages::RemotePartitionDeleteMetadataRecord& record) {
  return fmt::format("RemotePartitionDeleteMetadata{{topicPartition={}, state={}, eventTimestampMs={}, brokerId={}}}",
                     partition_text(record.topic_id_partition),
                     state_name(deletion_states, record.remote_partition_delete_state), record.event_timestamp_ms,
                     record.broker_id);
}

template <class Message>
Told read(wire::Reader& reader, std::int16_t version) {
  Message message;
  if (version > Message::highest_version || !decode(reader, version, message))
    return std::unexpected(fmt::format("Failed to deserialize record with type {}", Message::message_key));
  return text_of(message);
}

Told read_any(ByteView bytes) {
  wire::Reader reader(bytes);
  const std::uint32_t frame = reader.uvarint();
  if (reader.ok() && frame != 1)
    return std::unexpected(
        fmt::format("Could not deserialize metadata record due to unknown frame version {}(only frame version 1 is "
                    "supported)",
                    frame));
  const std::uint32_t type = reader.uvarint(), version = reader.uvarint();
  if (!reader.ok()) return std::unexpected(std::string(reader.error()));
  const auto known = static_cast<std::int16_t>(std::min<std::uint32_t>(version, INT16_MAX));
  switch (type) {
    case 0:
      return read<messages::RemoteLogSegmentMetadataRecord>(reader, known);
    case 1:
      return read<messages::RemoteLogSegmentMetadataUpdateRecord>(reader, known);
    case 2:
      return read<messages::RemotePartitionDeleteMetadataRecord>(reader, known);
    case 3:
      return read<messages::RemoteLogSegmentMetadataSnapshotRecord>(reader, known);
    default:
      return std::unexpected(
          fmt::format("org.apache.kafka.common.errors.UnsupportedVersionException: Unknown metadata id {}", type));
  }
}

}  // namespace

std::string remote_text(const records::Record& record) {
  const Told told = read_any(record.value.bytes);
  return told ? *told : fmt::format("Error at offset {}, skipping. {}", record.offset, told.error());
}

}  // namespace highwater::tools
