#include "broker/machines/tiering/claims.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "broker/machines/tiering/fences.h"
#include "common/foundation/base/bytes.h"

namespace highwater::tiering {

namespace {

constexpr std::string_view claim_mark = "highwater.claim";

std::optional<Marker> marker_in(const RemoteSegment& record) {
  Marker marker;
  if (!record.custom_metadata.has_value()) return std::nullopt;
  std::string_view content = *record.custom_metadata;
  if (!content.starts_with(claim_mark) || content.size() < claim_mark.size() + marker.store.bytes.size())
    return std::nullopt;
  content.remove_prefix(claim_mark.size());
  std::ranges::copy(as_bytes(content.substr(0, marker.store.bytes.size())), marker.store.bytes.begin());
  marker.prefix = content.substr(marker.store.bytes.size());
  return marker;
}

}  // namespace

std::string claims_folder(const Uuid& metadata_topic_uuid) {
  return "highwater/claims/" + metadata_topic_uuid.to_text() + "/";
}

std::vector<SegmentChange> claim_records(const Uuid& id, const Marker& marker, NodeId broker, WallTime now) {
  RemoteSegment claim;
  claim.id = id;
  claim.epochs = {{0, 0}};
  claim.broker = broker;
  claim.event_timestamp_ms = now.ms;
  claim.custom_metadata.emplace(claim_mark).append(as_text(marker.store.bytes)).append(marker.prefix);
  return started_and_deleted(std::move(claim));
}

void Claims::apply(const SegmentChange& change) {
  const auto* record = std::get_if<RemoteSegment>(&change);
  std::optional<Marker> marker = record != nullptr ? marker_in(*record) : std::nullopt;
  if (!marker.has_value() || is_recorded(record->id)) return;
  if (!marker_.has_value() || marker_->store == marker->store) marker_ = std::move(marker);
  if (numbers_.insert_or_assign(record->id, count_++).second) order_.push_back(record->id);
  if (order_.size() <= known_max) return;
  numbers_.erase(order_.front());
  order_.pop_front();
}

void Claims::restart() {
  marker_.reset();
  first_recorded_ = count_;
}

std::vector<Uuid> Claims::superseded(std::span<const Uuid> listed, const Uuid& own) const {
  std::vector<Uuid> ids;
  if (!is_recorded(own)) return ids;
  for (const Uuid& id : listed)
    if (is_known(id) && numbers_.at(id) < numbers_.at(own)) ids.push_back(id);
  std::ranges::sort(ids, {}, [this](const Uuid& id) { return numbers_.at(id); });
  if (!ids.empty() && is_recorded(ids.back())) ids.pop_back();
  return ids;
}

}  // namespace highwater::tiering
