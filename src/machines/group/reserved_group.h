// A share or streams group that an Apache broker wrote into the log. Its protocol is not served here, but its name
// stays taken: Apache cannot load a partition in which a consumer group reuses such a name
// (GroupMetadataManager.getOrMaybeCreatePersistedConsumerGroup).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "machines/group/group.h"

namespace highwater::group {

struct ReservedKey {
  Group::Type type;
  std::string_view group;  // points into the key
};
// Returns nothing unless `key` is the key of a share or streams group's record.
std::optional<ReservedKey> parse_reserved_key(ByteView key);
// Tells an operator what happens to such a group.
std::string unserved_group_warning(Group::Type type, std::string_view id);

class ReservedGroup final : public Group {
 public:
  ReservedGroup(std::string id, Type type) : Group(std::move(id)), type_(type) {}

  // Tracks which records of the group are live in the log.
  void add_key(ByteView key) { keys_.emplace(key.begin(), key.end()); }
  void remove_key(ByteView key) { keys_.erase({key.begin(), key.end()}); }
  bool has_keys() const { return !keys_.empty(); }

  Type type() const override { return type_; }
  // Stored members cannot heartbeat to this coordinator, so none of them is alive.
  std::string_view state_name() const override { return "Empty"; }
  bool is_empty() const override { return true; }
  std::string_view protocol_type() const override { return type_ == Type::share ? "share" : "streams"; }

  ErrorCode check_commit(const Committer& who) const override;
  ErrorCode check_fetch(std::string_view member_id, std::int32_t member_epoch) const override;
  ErrorCode check_offset_delete() const override;
  ErrorCode check_delete() const override;
  bool is_subscribed_to(std::string_view /*topic*/) const override { return false; }
  std::optional<std::int64_t> idle_since(std::int64_t /*commit_timestamp*/, std::string_view /*topic*/) const override {
    return std::nullopt;
  }
  void add_tombstones(std::vector<coordination::StateRecord>& records) const override;

 private:
  Type type_;
  std::set<std::vector<std::uint8_t>> keys_;
};

}  // namespace highwater::group
