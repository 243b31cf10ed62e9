// The records of `__share_group_state` (docs/dev/formats/share-state.md). Written and loaded records are applied alike.
#include <algorithm>
#include <utility>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/share_state/batches.h"
#include "broker/machines/share_state/state_machine.h"
#include "broker/machines/share_state/wire_batches.h"
#include "common/protocol/messages/share_snapshot_key.h"
#include "common/protocol/messages/share_snapshot_value.h"
#include "common/protocol/messages/share_update_key.h"
#include "common/protocol/messages/share_update_value.h"

namespace highwater::share_state {

using messages::ShareSnapshotKey;
using messages::ShareSnapshotValue;
using messages::ShareUpdateKey;
using messages::ShareUpdateValue;

namespace {

template <class RecordKey>
RecordKey record_key(const Key& key) {
  RecordKey encoded;
  encoded.group_id = wire::Text::borrow(key.group);
  encoded.topic_id = key.partition.topic_id;
  encoded.partition = key.partition.index;
  return encoded;
}

template <class RecordKey>
std::optional<Key> parse_key(ByteView bytes) {
  RecordKey key;
  if (coordination::record_type(bytes) != RecordKey::message_key || !coordination::decode_key(bytes, key))
    return std::nullopt;
  return Key{key.group_id.str(), {key.topic_id, key.partition}};
}

}  // namespace

void StateMachine::replay(const coordination::StoredRecord& record) {
  log_end_ = std::max(log_end_, record.offset + 1);
  if (const std::optional<Key> key = parse_key<ShareSnapshotKey>(record.key)) {
    if (!record.value.has_value()) return erase(*key);
    ShareSnapshotValue value;
    if (coordination::decode_value(*record.value, value)) apply_snapshot(*key, value, record.offset);
  } else if (const std::optional<Key> updated = parse_key<ShareUpdateKey>(record.key)) {
    ShareUpdateValue value;
    if (record.value.has_value() && coordination::decode_value(*record.value, value))
      apply_update(*updated, value, record.offset);
  }
}

void StateMachine::write_change(const Key& key, const State& state, const Write& change, coordination::Now now) {
  changed_since_round_ = true;
  ShareUpdateValue value;
  value.snapshot_epoch = state.snapshot_epoch;
  value.leader_epoch = change.leader_epoch;
  value.start_offset = change.start_offset;
  value.delivery_complete_count = change.delivery_complete_count;
  to_wire(change.batches, value.state_batches);
  apply_update(key, value, log_end_);
  if (state.updates <= settings_.updates_per_snapshot) {
    records_.push_back(coordination::state_record(record_key<ShareUpdateKey>(key), value, 0));
  } else {
    find(key)->created_ms = now.wall.ms;
    write_snapshot(key, state, now);
  }
}

void StateMachine::write_snapshot(const Key& key, const State& state, coordination::Now now) {
  ShareSnapshotValue value;
  value.snapshot_epoch = static_cast<std::int32_t>(static_cast<std::uint32_t>(state.snapshot_epoch) + 1);
  value.state_epoch = state.state_epoch;
  value.leader_epoch = state.leader_epoch;
  value.start_offset = state.start_offset;
  value.delivery_complete_count = state.delivery_complete_count;
  value.create_timestamp = state.created_ms;
  value.write_timestamp = now.wall.ms;
  to_wire(state.batches, value.state_batches);
  records_.push_back(coordination::state_record(record_key<ShareSnapshotKey>(key), value, 0));
  apply_snapshot(key, value, log_end_);
}

void StateMachine::write_tombstone(const Key& key) {
  records_.push_back(coordination::tombstone(record_key<ShareSnapshotKey>(key)));
  erase(key);
}

void StateMachine::apply_snapshot(const Key& key, const ShareSnapshotValue& value, Offset offset) {
  State& state = find_or_add(key);
  state.snapshot_epoch = value.snapshot_epoch;
  state.state_epoch = value.state_epoch;
  state.leader_epoch = value.leader_epoch;
  state.start_offset = value.start_offset;
  state.delivery_complete_count = value.delivery_complete_count;
  state.created_ms = value.create_timestamp;
  state.batches = merged({}, from_wire(value.state_batches), value.start_offset);
  state.highest_state_epoch = std::max(state.highest_state_epoch, value.state_epoch);
  state.highest_leader_epoch = std::max(state.highest_leader_epoch, value.leader_epoch);
  state.updates = 0;
  state.snapshot_offset = offset;
}

void StateMachine::apply_update(const Key& key, const ShareUpdateValue& value, Offset offset) {
  State* state = find(key);
  if (state == nullptr) {
    // Its snapshot was pruned, so a later snapshot or a tombstone follows.
    state = &find_or_add(key);
    state->snapshot_epoch = value.snapshot_epoch;
    state->snapshot_offset = offset;
  }
  if (value.leader_epoch != no_epoch) state->leader_epoch = value.leader_epoch;
  if (value.start_offset != -1) state->start_offset = value.start_offset;
  state->delivery_complete_count = value.delivery_complete_count;
  state->batches = merged(state->batches, from_wire(value.state_batches), state->start_offset);
  state->highest_leader_epoch = std::max(state->highest_leader_epoch, value.leader_epoch);
  ++state->updates;
}

}  // namespace highwater::share_state
