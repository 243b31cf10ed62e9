#include "broker/machines/tiering/fences.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/check.h"

namespace highwater::tiering {

namespace {

constexpr std::string_view fence_mark = "highwater.fence";
constexpr std::size_t id_bytes = sizeof(Uuid::bytes);
constexpr std::uint8_t deleted_end_byte = 4;  // in place of a Standing

}  // namespace

std::vector<SegmentChange> started_and_deleted(RemoteSegment record) {
  record.is_txn_index_empty = true;
  const auto step = [&record](SegmentState state) {
    return SegmentUpdate{record.id, state, record.broker, record.event_timestamp_ms, std::nullopt};
  };
  return {record, step(SegmentState::delete_started), step(SegmentState::delete_finished)};
}

std::vector<SegmentChange> fence_records(std::span<const RemoteSegment* const> segments, Standing standing) {
  HW_CHECK(!segments.empty() && segments.size() <= fenced_segments_max);
  const RemoteSegment& first = *segments.front();
  RemoteSegment fence;
  fence.id = first.id;
  for (std::uint8_t& byte : fence.id.bytes) byte = static_cast<std::uint8_t>(~byte);
  fence.epochs = {first.epochs.front()};
  fence.base_offset = fence.last_offset = first.epochs.front().start_offset;
  fence.broker = first.broker;
  fence.event_timestamp_ms = first.event_timestamp_ms;
  std::string& content = fence.custom_metadata.emplace(fence_mark);
  content.push_back(static_cast<char>(standing));
  for (const RemoteSegment* segment : segments) content.append(as_text(segment->id.bytes));
  return started_and_deleted(std::move(fence));
}

std::vector<SegmentChange> deleted_end_records(const Uuid& topic_id, Offset deleted_end) {
  RemoteSegment fence;
  fence.id = topic_id;
  fence.base_offset = fence.last_offset = deleted_end - 1;
  fence.epochs = {{0, fence.base_offset}};
  fence.custom_metadata.emplace(fence_mark).push_back(static_cast<char>(deleted_end_byte));
  return started_and_deleted(std::move(fence));
}

std::optional<Fence> as_fence(const RemoteSegment& record) {
  if (record.size_bytes != 0 || !record.custom_metadata.has_value()) return std::nullopt;
  std::string_view content = *record.custom_metadata;
  if (!content.starts_with(fence_mark) || content.size() == fence_mark.size()) return std::nullopt;
  const auto standing = static_cast<std::uint8_t>(content[fence_mark.size()]);
  Fence fence;
  if (standing == deleted_end_byte) fence.deleted_end = record.last_offset + 1;
  if (standing > std::to_underlying(Standing::disabled)) return fence;
  fence.standing = static_cast<Standing>(standing);
  for (content.remove_prefix(fence_mark.size() + 1); content.size() >= id_bytes; content.remove_prefix(id_bytes))
    std::ranges::copy(as_bytes(content.substr(0, id_bytes)), fence.segments.emplace_back().bytes.begin());
  return fence;
}

}  // namespace highwater::tiering
