#include "broker/machines/group/assigned_group.h"

#include <fmt/format.h>

#include "common/protocol/messages/share_group_member_metadata_key.h"
#include "common/protocol/messages/share_group_metadata_key.h"

namespace highwater::group {

// All these keys have the fields of one of two messages.
std::optional<GroupRecordKey> parse_member_key(ByteView key) {
  messages::ShareGroupMemberMetadataKey decoded;
  if (!decode_key(key, decoded)) return std::nullopt;
  return GroupRecordKey{record_type(key), decoded.group_id.view(), decoded.member_id.view()};
}

std::optional<GroupRecordKey> parse_group_key(ByteView key) {
  messages::ShareGroupMetadataKey decoded;
  if (!decode_key(key, decoded)) return std::nullopt;
  return GroupRecordKey{record_type(key), decoded.group_id.view(), {}};
}

Refusal missing_group(const Book& book, std::string_view id, std::string_view kind) {
  if (book.find(id) == nullptr) return {ErrorCode::group_id_not_found, fmt::format("Group {} not found.", id)};
  return {ErrorCode::group_id_not_found, fmt::format("Group {} is not a {} group.", id, kind)};
}

Refusal unknown_member(std::string_view group, std::string_view member) {
  return {ErrorCode::unknown_member_id, fmt::format("Member {} is not a member of group {}.", member, group)};
}

Refusal group_is_full(std::string_view kind, std::int32_t size_max) {
  return {ErrorCode::group_max_size_reached,
          fmt::format("The {} group has reached its maximum capacity of {} members.", kind, size_max)};
}

Refusal record_too_large(std::string_view what) {
  return {ErrorCode::unknown_server_error,
          fmt::format("The {} is larger than max.message.bytes of __consumer_offsets allows.", what)};
}

std::optional<wire::Text> optional_text(const std::optional<std::string>& text) {
  if (!text) return std::nullopt;
  return wire::Text(*text);
}

std::optional<std::string> optional_string(const std::optional<wire::Text>& text) {
  if (!text) return std::nullopt;
  return text->str();
}

}  // namespace highwater::group
