#include "machines/group/reserved_group.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "protocol/messages/share_group_current_member_assignment_key.h"
#include "protocol/messages/share_group_member_metadata_key.h"
#include "protocol/messages/share_group_metadata_key.h"
#include "protocol/messages/share_group_state_partition_metadata_key.h"
#include "protocol/messages/share_group_target_assignment_member_key.h"
#include "protocol/messages/share_group_target_assignment_metadata_key.h"
#include "protocol/messages/streams_group_current_member_assignment_key.h"
#include "protocol/messages/streams_group_member_metadata_key.h"
#include "protocol/messages/streams_group_metadata_key.h"
#include "protocol/messages/streams_group_target_assignment_member_key.h"
#include "protocol/messages/streams_group_target_assignment_metadata_key.h"
#include "protocol/messages/streams_group_topology_key.h"

namespace highwater::group {
namespace {

constexpr std::array share_records{messages::ShareGroupCurrentMemberAssignmentKey::message_key,
                                   messages::ShareGroupTargetAssignmentMemberKey::message_key,
                                   messages::ShareGroupTargetAssignmentMetadataKey::message_key,
                                   messages::ShareGroupMemberMetadataKey::message_key,
                                   messages::ShareGroupStatePartitionMetadataKey::message_key,
                                   messages::ShareGroupMetadataKey::message_key};
constexpr std::array streams_records{messages::StreamsGroupCurrentMemberAssignmentKey::message_key,
                                     messages::StreamsGroupTargetAssignmentMemberKey::message_key,
                                     messages::StreamsGroupTargetAssignmentMetadataKey::message_key,
                                     messages::StreamsGroupMemberMetadataKey::message_key,
                                     messages::StreamsGroupMetadataKey::message_key,
                                     messages::StreamsGroupTopologyKey::message_key};

}  // namespace

std::optional<ReservedKey> parse_reserved_key(ByteView key) {
  const std::int16_t type = record_type(key);
  const bool is_share = std::ranges::count(share_records, type) > 0;
  if (!is_share && std::ranges::count(streams_records, type) == 0) return std::nullopt;
  // All these keys begin with the type, the length of the group id, and the id.
  constexpr std::size_t id_start = 4;
  if (key.size() < id_start) return std::nullopt;
  const auto length = static_cast<std::size_t>(key[2] << 8 | key[3]);
  if (length > INT16_MAX || length > key.size() - id_start) return std::nullopt;
  return ReservedKey{is_share ? Group::Type::share : Group::Type::streams, as_text(key.subspan(id_start, length))};
}

std::string unserved_group_warning(Group::Type type, std::string_view id) {
  if (type == Group::Type::share)
    return fmt::format("Share group {} is kept, but Highwater does not serve share groups: its consumers stop", id);
  return fmt::format(
      "Streams group {} is kept, but Highwater does not serve group.protocol=streams: restart the application with "
      "group.protocol=classic, which keeps its offsets",
      id);
}

ErrorCode ReservedGroup::check_commit(const Committer& who) const {
  return check_fetch(who.member_id, who.generation_or_epoch);
}

// The offsets of a streams group stay open to operators, who send no epoch.
ErrorCode ReservedGroup::check_fetch(std::string_view /*member_id*/, std::int32_t member_epoch) const {
  if (type_ == Type::share) return ErrorCode::group_id_not_found;
  return member_epoch < 0 ? ErrorCode::none : ErrorCode::unknown_member_id;
}

ErrorCode ReservedGroup::check_offset_delete() const {
  return type_ == Type::share ? ErrorCode::group_id_not_found : ErrorCode::none;
}

// Deleting a share group also deletes its records in __share_group_state, which takes a share coordinator.
ErrorCode ReservedGroup::check_delete() const {
  return type_ == Type::share ? ErrorCode::unsupported_version : ErrorCode::none;
}

// Only streams groups are deleted. Apache expects every tombstone in this order, even of a record that was never
// written.
void ReservedGroup::add_tombstones(std::vector<coordination::StateRecord>& records) const {
  using namespace messages;
  std::set<std::string> members;
  for (const std::vector<std::uint8_t>& bytes : keys_)  // all per-member keys have the same fields
    if (StreamsGroupMemberMetadataKey key; decode_key(bytes, key)) members.insert(key.member_id.str());
  for (const std::string& member : members) {
    records.push_back(tombstone(StreamsGroupCurrentMemberAssignmentKey{id(), member}));
    records.push_back(tombstone(StreamsGroupTargetAssignmentMemberKey{id(), member}));
  }
  records.push_back(tombstone(StreamsGroupTargetAssignmentMetadataKey{id()}));
  for (const std::string& member : members) records.push_back(tombstone(StreamsGroupMemberMetadataKey{id(), member}));
  records.push_back(tombstone(StreamsGroupMetadataKey{id()}));
  records.push_back(tombstone(StreamsGroupTopologyKey{id()}));
}

}  // namespace highwater::group
