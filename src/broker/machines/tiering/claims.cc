#include "broker/machines/tiering/claims.h"

#include <algorithm>
#include <array>
#include <utility>
#include <variant>

#include "broker/machines/tiering/fences.h"
#include "common/foundation/base/bytes.h"

namespace highwater::tiering {

namespace {

constexpr std::string_view claim_mark = "highwater.claim";

// A note's id has its kind, the first bytes of the directory's id, and the low bytes of its time of creation. The
// seventh byte is 0, which no random id has, since that byte holds the UUID's version.
using NoteKind = std::array<std::uint8_t, 3>;
constexpr NoteKind acceptance{'d', 'i', 'r'};
constexpr NoteKind request{'c', 'p', 'y'};
constexpr std::size_t version_at = 6;
constexpr std::size_t created_at = 10;

Uuid with_kind(Uuid note, const NoteKind& kind) {
  std::ranges::copy(kind, note.bytes.begin());
  return note;
}

bool has_kind(const Uuid& id, const NoteKind& kind) { return id.bytes[version_at] == 0 && with_kind(id, kind) == id; }

Uuid note_of(const DirectoryIdentity& directory, const NoteKind& kind) {
  Uuid note = Uuid::from_halves(0, static_cast<std::uint64_t>(directory.created_ns));
  std::ranges::copy(std::span(directory.id.bytes).first(created_at - kind.size()), note.bytes.begin() + kind.size());
  note.bytes[version_at] = 0;
  return with_kind(note, kind);
}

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
  if (has_kind(record->id, acceptance) || has_kind(record->id, request)) {
    if (notes_.size() < known_max) notes_.insert(record->id);
    return;
  }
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
    if (numbers_.contains(id) && numbers_.at(id) < numbers_.at(own)) ids.push_back(id);
  std::ranges::sort(ids, {}, [this](const Uuid& id) { return numbers_.at(id); });
  if (!ids.empty() && is_recorded(ids.back())) ids.pop_back();
  return ids;
}

bool Claims::may_be_copy(const DirectoryIdentity& directory) const {
  if (notes_.contains(note_of(directory, acceptance))) return false;
  const Uuid first = note_of({directory.id, 0}, acceptance);
  const Uuid last = note_of({directory.id, -1}, acceptance);
  return notes_.lower_bound(first) != notes_.upper_bound(last) || !acceptances().empty();
}

Uuid Claims::own_note(const DirectoryIdentity& directory) const {
  return note_of(directory, may_be_copy(directory) ? request : acceptance);
}

std::vector<Uuid> Claims::due_notes(const DirectoryIdentity& directory) const {
  std::vector<Uuid> due;
  if (!may_be_copy(directory)) due = acceptances();
  if (const Uuid own = own_note(directory); !notes_.contains(own)) due.push_back(own);
  return due;
}

std::vector<Uuid> Claims::acceptances() const {
  std::vector<Uuid> due;
  for (const Uuid& note : notes_)
    if (!notes_.contains(with_kind(note, acceptance))) due.push_back(with_kind(note, acceptance));
  return due;
}

}  // namespace highwater::tiering
