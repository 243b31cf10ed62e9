// What share groups and streams groups have in common: the epochs of a consumer group (see consumer_group.h) and the
// layout of their record keys. Both change only by records: each one that is written is also replayed, from its bytes.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/machines/group/book.h"
#include "broker/machines/group/group.h"
#include "broker/machines/group/refusal.h"

namespace highwater::group {

struct GroupEpochs {
  std::int32_t group = 1;
  std::int32_t assignment = 1;
  std::int64_t assigned_at_ms = 0;  // 0: unknown

  bool needs_assignment() const { return assignment < group; }
  // An assignment dated after `now` was made while the clock was ahead, and delays nothing.
  bool assigned_within(Duration interval, WallTime now) const {
    return assigned_at_ms != 0 && assigned_at_ms <= now.ms && assigned_at_ms > now.ms - interval.ms();
  }
};

// Views point into the bytes of the key.
struct GroupRecordKey {
  std::int16_t type = -1;
  std::string_view group;
  std::string_view member;  // empty in records of the whole group
};
std::optional<GroupRecordKey> parse_group_key(ByteView key);
std::optional<GroupRecordKey> parse_member_key(ByteView key);

template <class Key, class Value>
StateRecord group_record(const Key& key, const Value& value) {
  return state_record(key, value, Value::highest_version);
}

// Passes the decoded value, or null for a tombstone. Returns false if the value cannot be decoded.
template <class Value, class Apply>
bool apply_decoded(std::optional<ByteView> bytes, Apply apply) {
  Value value;
  if (bytes && !decode_value(*bytes, value)) return false;
  apply(bytes ? &value : nullptr);
  return true;
}

template <class Kind>
Kind* find_group(const Book& book, std::string_view id) {
  Group* group = book.find(id);
  return group != nullptr && group->type() == Kind::kind ? static_cast<Kind*>(group) : nullptr;
}

// A value creates its group, in place of any other kind: offsets that are loaded first create a classic group.
template <class Kind>
void replay_group_record(Book& book, ByteView key_bytes, std::optional<ByteView> value) {
  const std::int16_t type = record_type(key_bytes);
  const auto key = Kind::is_member_record(type) ? parse_member_key(key_bytes) : parse_group_key(key_bytes);
  Kind* group = key ? find_group<Kind>(book, key->group) : nullptr;
  if (key && !value && (group == nullptr || type == Kind::epoch_record)) {
    if (group != nullptr) book.remove(key->group);
    return;
  }
  std::unique_ptr<Kind> created;
  if (key && group == nullptr) {
    created = std::make_unique<Kind>(std::string(key->group));
    group = created.get();
  }
  if (!key || !group->apply(*key, value))
    return book.log.warn("A record of type {} cannot be read and is skipped.", type);
  if (created) book.groups.insert_or_assign(std::string(key->group), std::move(created));
}

template <class Kind>
void write_group_record(Book& book, StateRecord record) {
  replay_group_record<Kind>(book, record.key, record.value ? std::optional<ByteView>(*record.value) : std::nullopt);
  book.write(std::move(record));
}

// Kafka's refusals. `kind` is "share" or "streams".
Refusal missing_group(const Book& book, std::string_view id, std::string_view kind);
Refusal unknown_member(std::string_view group, std::string_view member);
Refusal group_is_full(std::string_view kind, std::int32_t size_max);
Refusal record_too_large(std::string_view what);

std::optional<wire::Text> optional_text(const std::optional<std::string>& text);
std::optional<std::string> optional_string(const std::optional<wire::Text>& text);

}  // namespace highwater::group
