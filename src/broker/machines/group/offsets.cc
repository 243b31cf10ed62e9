#include "broker/machines/group/offsets.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/machines/coordination/state_records.h"
#include "broker/machines/group/classic_group.h"
#include "broker/machines/group/limits.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/legacy_offset_commit_key.h"
#include "common/protocol/messages/legacy_offset_commit_value.h"
#include "common/protocol/messages/offset_commit_key.h"
#include "common/protocol/messages/offset_commit_request.h"
#include "common/protocol/messages/offset_delete_request.h"
#include "common/protocol/messages/txn_offset_commit_request.h"

namespace highwater::group {
namespace {

using messages::OffsetCommitRequest;
using messages::OffsetCommitResponse;
using messages::OffsetCommitValue;
using messages::OffsetDeleteRequest;
using messages::OffsetDeleteResponse;
using messages::OffsetFetchResponse;
using messages::TxnOffsetCommitRequest;
using FetchedPartition = OffsetFetchResponse::OffsetFetchResponsePartitions;

// Kafka's limit counts what Java calls the length of a string: UTF-16 units.
std::size_t java_length(std::string_view text) {
  std::size_t units = 0;
  for (const char character : text) {
    const auto byte = static_cast<std::uint8_t>(character);
    const bool continues = (byte & 0xC0) == 0x80;
    const bool is_pair = byte >= 0xF0;
    units += continues ? 0 : is_pair ? 2 : 1;
  }
  return units;
}

// Every partition of the request with one error.
OffsetCommitResponse refused(const OffsetCommitRequest& what, ErrorCode error) {
  OffsetCommitResponse response;
  for (const auto& asked : what.topics) {
    auto& topic = response.topics.emplace_back();
    topic.name = asked.name.owned();
    topic.topic_id = asked.topic_id;
    for (const auto& partition : asked.partitions)
      topic.partitions.push_back({partition.partition_index, api::wire_code(error)});
  }
  return response;
}

Committer committer_of(const Caller& caller, const OffsetCommitRequest& what) {
  Committer who;
  who.member_id = what.member_id.view();
  if (what.group_instance_id) who.instance_id = what.group_instance_id->view();
  who.generation_or_epoch = what.generation_id_or_member_epoch;
  who.version = caller.version;
  return who;
}

// As Kafka writes it: version 1 alone has a time at which the offset expires.
coordination::StateRecord commit_record(std::string_view group, std::string_view topic, std::int32_t partition,
                                        const OffsetCommitValue& value) {
  constexpr std::int16_t with_expiry = 1;
  messages::OffsetCommitKey key;
  key.group = wire::Text::borrow(group);
  key.topic = wire::Text::borrow(topic);
  key.partition = partition;
  const bool expires = value.expire_timestamp != -1;
  return state_record(key, value, expires ? with_expiry : OffsetCommitValue::highest_version);
}

FetchedPartition nothing_committed(std::int32_t partition) {
  FetchedPartition answer;
  answer.partition_index = partition;
  answer.committed_offset = no_offset;
  return answer;
}

FetchedPartition not_stable(std::int32_t partition) {
  FetchedPartition answer = nothing_committed(partition);
  answer.error_code = api::wire_code(ErrorCode::unstable_offset_commit);
  return answer;
}

// An old record knows no id, and neither does an old request.
bool is_same_topic(const Uuid& committed, const Uuid& asked) {
  return committed == Uuid() || asked == Uuid() || committed == asked;
}

}  // namespace

// --- What is kept ---------------------------------------------------------------------------------------------------

Offsets::Committed Offsets::committed_of(std::int32_t partition, const OffsetCommitValue& value, Offset written_at) {
  Committed committed;
  committed.partition = partition;
  committed.offset = value.offset;
  committed.committed_at = value.commit_timestamp;
  committed.written_at = written_at;
  committed.leader_epoch = value.leader_epoch;
  if (!value.metadata.empty() || value.expire_timestamp != -1) {
    committed.extra = std::make_unique<Committed::Extra>();
    committed.extra->metadata = value.metadata.view();
    committed.extra->expires_at = value.expire_timestamp;
  }
  return committed;
}

const Offsets::Topics* Offsets::find(std::string_view group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : &found->second;
}

std::size_t Offsets::count(std::string_view group) const {
  std::size_t count = 0;
  if (const Topics* topics = find(group))
    for (const auto& [name, partitions] : *topics) count += partitions.size();
  return count;
}

// A consumer that commits without being a member has a group all the same: a classic one that only keeps offsets.
void Offsets::need_group(std::string_view group) {
  if (book_.find(group) != nullptr) return;
  std::string id(group);
  auto made = std::make_unique<ClassicGroup>(id, ClassicGroup::Start{});
  book_.groups.emplace(std::move(id), std::move(made));
}

Offsets::Partitions& Offsets::partitions_of(std::string_view group, std::string_view topic) {
  auto place = groups_.find(group);
  if (place == groups_.end()) place = groups_.emplace(group, Topics()).first;
  Topics& topics = place->second;
  const auto found = topics.find(topic);
  if (found != topics.end()) return found->second;
  const auto uses = topic_uses_.find(topic);
  if (uses == topic_uses_.end()) {
    topic_uses_.emplace(topic, 1);
  } else {
    ++uses->second;
  }
  return topics.emplace(topic, Partitions()).first->second;
}

void Offsets::put(Partitions& partitions, Committed committed, const Uuid& topic_id) {
  if (partitions.put(std::move(committed), topic_id)) ++size_;
}

bool Offsets::remove(std::string_view group, std::string_view topic, std::int32_t partition) {
  const auto topics = groups_.find(group);
  if (topics == groups_.end()) return false;
  const auto partitions = topics->second.find(topic);
  if (partitions == topics->second.end() || !partitions->second.erase(partition)) return false;
  --size_;
  if (!partitions->second.empty()) return true;
  last_partitions_ = nullptr;
  topics->second.erase(partitions);
  const auto uses = topic_uses_.find(topic);
  if (--uses->second == 0) topic_uses_.erase(uses);
  if (topics->second.empty()) groups_.erase(topics);
  return true;
}

void Offsets::bury(std::string_view group, std::string_view topic, std::int32_t partition) {
  messages::OffsetCommitKey key;
  key.group = wire::Text::borrow(group);
  key.topic = wire::Text::borrow(topic);
  key.partition = partition;
  book_.write(tombstone(key));
  ++last_written_;
  Place place{std::string(group), std::string(topic), partition};
  remove(place.group, place.topic, partition);
  remove_pending(place);
}

// --- Commits --------------------------------------------------------------------------------------------------------

bool Offsets::metadata_fits(std::string_view metadata) const {
  const auto max = static_cast<std::size_t>(std::max(book_.settings.offset_metadata_bytes_max, 0));
  return metadata.size() <= max || java_length(metadata) <= max;
}

ErrorCode Offsets::check_commit(const Caller& caller, const OffsetCommitRequest& what, Now now) {
  Group* group = book_.find(what.group_id.view());
  if (group == nullptr) {
    // Without a generation it comes from an operator, or from a consumer that assigns partitions to itself.
    if (what.generation_id_or_member_epoch < 0) return ErrorCode::none;
    return api::offset_commit_knows_group_not_found(caller.version) ? ErrorCode::group_id_not_found
                                                                    : ErrorCode::illegal_generation;
  }
  const Committer who = committer_of(caller, what);
  if (const ErrorCode error = group->check_commit(who); error != ErrorCode::none) return error;
  if (group->type() == Group::Type::classic) {
    classic_.on_commit(static_cast<ClassicGroup&>(*group), who.member_id, now);
    return ErrorCode::none;
  }
  for (const auto& topic : what.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.committed_metadata && !metadata_fits(partition.committed_metadata->view())) continue;
      const ErrorCode error =
          group->check_partition_commit(who, {topic.name.view(), topic.topic_id}, partition.partition_index);
      if (error != ErrorCode::none) return error;
    }
  }
  return ErrorCode::none;
}

void Offsets::on_commit(RequestId request, const Caller& caller, const OffsetCommitRequest& what, Now now) {
  if (const ErrorCode error = check_commit(caller, what, now); error != ErrorCode::none)
    return book_.answer(request, refused(what, error));

  const std::string_view group = what.group_id.view();
  need_group(group);  // also where every offset is refused below, as in Kafka
  OffsetCommitValue value;
  value.commit_timestamp = now.wall.ms;
  if (what.retention_time_ms != -1)
    value.expire_timestamp = now.wall.ms + std::min(what.retention_time_ms, INT64_MAX - now.wall.ms);
  OffsetCommitResponse response;
  response.topics.reserve(what.topics.size());
  for (const auto& asked : what.topics) {
    auto& topic = response.topics.emplace_back();
    topic.name = asked.name.owned();
    topic.topic_id = asked.topic_id;
    topic.partitions.reserve(asked.partitions.size());
    value.topic_id = asked.topic_id;
    Partitions* partitions = nullptr;
    for (const auto& partition : asked.partitions) {
      const auto index = partition.partition_index;
      value.metadata =
          partition.committed_metadata ? wire::Text::borrow(partition.committed_metadata->view()) : wire::Text();
      if (!metadata_fits(value.metadata.view())) {
        topic.partitions.push_back({index, api::wire_code(ErrorCode::offset_metadata_too_large)});
        continue;
      }
      value.offset = partition.committed_offset;
      value.leader_epoch = partition.committed_leader_epoch;
      book_.write(commit_record(group, asked.name.view(), index, value));
      if (partitions == nullptr) partitions = &partitions_of(group, asked.name.view());
      put(*partitions, committed_of(index, value, ++last_written_), value.topic_id);
      topic.partitions.push_back({index, api::wire_code(ErrorCode::none)});
    }
  }
  book_.answer(request, std::move(response));
}

// Transactions do not ask how far a rebalance is, and old clients do not say who they are.
ErrorCode Offsets::check_transactional_commit(const Caller& caller, const TxnOffsetCommitRequest& what) const {
  const Group* const group = book_.find(what.group_id.view());
  const bool knows_group_errors = api::txn_offset_commit_knows_group_errors(caller.version);
  if (group == nullptr) {
    if (what.generation_id_or_member_epoch < 0) return ErrorCode::none;
    return knows_group_errors ? ErrorCode::group_id_not_found : ErrorCode::illegal_generation;
  }
  Committer who;
  who.member_id = what.member_id.view();
  if (what.group_instance_id) who.instance_id = what.group_instance_id->view();
  who.generation_or_epoch = what.generation_id_or_member_epoch;
  who.is_transactional = true;
  who.version = caller.version;
  ErrorCode error = group->check_commit(who);
  for (const auto& topic : what.topics) {
    for (const auto& partition : topic.partitions) {
      if (error != ErrorCode::none) break;
      if (partition.committed_metadata && !metadata_fits(partition.committed_metadata->view())) continue;
      error = group->check_partition_commit(who, {topic.name.view(), topic.topic_id}, partition.partition_index);
    }
  }
  return error == ErrorCode::stale_member_epoch && !knows_group_errors ? ErrorCode::illegal_generation : error;
}

void Offsets::on_transactional_commit(RequestId request, const Caller& caller, const TxnOffsetCommitRequest& what,
                                      Now now) {
  const ErrorCode refusal = check_transactional_commit(caller, what);
  const std::string_view group = what.group_id.view();
  if (refusal == ErrorCode::none) need_group(group);
  const coordination::InTransaction transaction{what.producer_id, what.producer_epoch, caller.guard};
  OffsetCommitValue value;
  value.commit_timestamp = now.wall.ms;
  messages::TxnOffsetCommitResponse response;
  for (const auto& asked : what.topics) {
    auto& topic = response.topics.emplace_back();
    topic.name = asked.name.owned();
    topic.topic_id = value.topic_id = asked.topic_id;
    for (const auto& partition : asked.partitions) {
      const std::int32_t index = partition.partition_index;
      value.metadata =
          partition.committed_metadata ? wire::Text::borrow(partition.committed_metadata->view()) : wire::Text();
      const ErrorCode error = refusal != ErrorCode::none              ? refusal
                              : !metadata_fits(value.metadata.view()) ? ErrorCode::offset_metadata_too_large
                                                                      : ErrorCode::none;
      topic.partitions.push_back({index, api::wire_code(error)});
      if (error != ErrorCode::none) continue;
      value.offset = partition.committed_offset;
      value.leader_epoch = partition.committed_leader_epoch;
      coordination::StateRecord record = commit_record(group, asked.name.view(), index, value);
      record.transaction = transaction;
      book_.write(std::move(record));
      put_pending(what.producer_id, {std::string(group), asked.name.str(), index},
                  {committed_of(index, value, ++last_written_), value.topic_id});
    }
  }
  book_.answer(request, std::move(response));
}

// --- Deletions ------------------------------------------------------------------------------------------------------

void Offsets::on_delete(RequestId request, const OffsetDeleteRequest& what) {
  const std::string_view id = what.group_id.view();
  const Group* group = book_.find(id);
  const ErrorCode error = group == nullptr ? ErrorCode::group_id_not_found : group->check_offset_delete();
  OffsetDeleteResponse response;
  response.error_code = api::wire_code(error);
  if (error != ErrorCode::none) return book_.answer(request, std::move(response));

  for (const auto& asked : what.topics) {
    const std::string_view name = asked.name.view();
    const bool is_read = group->is_subscribed_to(name);
    auto& topic = response.topics.emplace_back();
    topic.name = asked.name.owned();
    for (const auto& partition : asked.partitions) {
      const std::int32_t index = partition.partition_index;
      topic.partitions.push_back(
          {index, api::wire_code(is_read ? ErrorCode::group_subscribed_to_topic : ErrorCode::none)});
      if (is_read) continue;
      const Topics* topics = find(id);
      const auto found = topics == nullptr ? Topics::const_iterator() : topics->find(name);
      const bool is_committed = topics != nullptr && found != topics->end() && found->second.find(index) != nullptr;
      if (is_committed || is_pending(id, name, index)) bury(id, name, index);
    }
  }
  book_.answer(request, std::move(response));
}

std::size_t Offsets::delete_all(std::string_view group) {
  std::vector<std::pair<std::string, std::int32_t>> all;
  if (const Topics* topics = find(group)) {
    for (const auto& [name, partitions] : *topics)
      partitions.each([&](const Committed& committed) { all.emplace_back(name, committed.partition); });
  }
  for (const auto& [name, index] : all) bury(group, name, index);
  std::size_t count = all.size();
  // What is left belongs to transactions alone.
  while (true) {
    const auto open = open_.lower_bound(Place{std::string(group), {}, INT32_MIN});
    if (open == open_.end() || open->first.group != group) return count;
    const Place place = open->first;
    bury(place.group, place.topic, place.partition);
    ++count;
  }
}

bool Offsets::expire(const Group& group, Now now) {
  const Topics* topics = find(group.id());
  if (topics == nullptr) return !has_pending(group.id());

  const std::int64_t retention = book_.settings.offsets_retention.ms();
  std::vector<std::pair<std::string, std::int32_t>> expired;
  bool all = true;
  for (const auto& [name, partitions] : *topics) {
    if (group.is_subscribed_to(name)) {
      all = false;
      continue;
    }
    bool is_unknown = false;
    partitions.each([&](const Committed& committed) {
      const auto idle_since = group.idle_since(committed.committed_at, name);
      if (!idle_since) is_unknown = true;
      if (is_unknown) return;
      const bool has_own_time = committed.extra && committed.extra->expires_at != -1;
      const bool is_over =
          has_own_time ? now.expiry().ms >= committed.extra->expires_at : *idle_since <= now.expiry().ms - retention;
      if (is_over && !is_pending(group.id(), name, committed.partition)) {
        expired.emplace_back(name, committed.partition);
      } else {
        all = false;
      }
    });
    if (is_unknown) return false;
  }
  for (const auto& [name, index] : expired) bury(group.id(), name, index);
  return all && !has_pending(group.id());
}

void Offsets::on_image(const metadata::ImageHandle& before) {
  if (before->topic_names().is_same_as(book_.image->topic_names())) return;
  const std::size_t known = gone_.size();
  const auto note_if_gone = [&](std::string_view name) {
    const Uuid* was = before->topic_names().find(name);
    if (was == nullptr) return;
    const Uuid* is = book_.image->topic_names().find(name);
    if (is == nullptr || *is != *was) gone_.push_back({std::string(name), *was});
  };
  for (const auto& [name, uses] : topic_uses_) note_if_gone(name);
  std::set<std::string_view> only_pending;
  for (const auto& [place, producers] : open_)
    if (!topic_uses_.contains(place.topic)) only_pending.insert(place.topic);
  for (const std::string_view name : only_pending) note_if_gone(name);
  if (gone_.size() != known) cleaned_up_to_.clear();
}

void Offsets::clean_some() {
  auto at = book_.groups.upper_bound(cleaned_up_to_);
  for (std::size_t seen = 0; seen < looked_at_per_slice && at != book_.groups.end(); ++seen, ++at) {
    clean(at->first);
    cleaned_up_to_ = at->first;
  }
  if (at != book_.groups.end()) return;
  gone_.clear();
  cleaned_up_to_.clear();
}

void Offsets::clean(const std::string& group) {
  std::vector<Place> outdated;
  const Topics* topics = find(group);
  for (const GoneTopic& gone : gone_) {
    const auto is_of_it = [&](const Uuid& topic_id) { return topic_id == Uuid() || topic_id == gone.id; };
    if (const auto found = topics == nullptr ? Topics::const_iterator() : topics->find(gone.name);
        topics != nullptr && found != topics->end()) {
      const Partitions& partitions = found->second;
      partitions.each([&](const Committed& committed) {
        if (is_of_it(partitions.topic_id_of(committed))) outdated.push_back({group, gone.name, committed.partition});
      });
    }
    for (const auto& [producer, places] : pending_) {
      for (auto at = places.lower_bound(Place{group, gone.name, INT32_MIN}); at != places.end(); ++at) {
        if (at->first.group != group || at->first.topic != gone.name) break;
        if (is_of_it(at->second.topic_id)) outdated.push_back(at->first);
      }
    }
  }
  for (const Place& place : outdated) bury(place.group, place.topic, place.partition);
}

// --- Questions ------------------------------------------------------------------------------------------------------

OffsetFetchResponse::OffsetFetchResponseGroup Offsets::fetch(
    const messages::OffsetFetchRequest::OffsetFetchRequestGroup& request, Wanted wanted) const {
  OffsetFetchResponse::OffsetFetchResponseGroup answer;
  answer.group_id = request.group_id.owned();
  const std::string_view id = request.group_id.view();
  const Group* group = book_.find(id);
  if (group != nullptr && (request.member_id || request.member_epoch >= 0)) {
    const std::string_view member = request.member_id ? request.member_id->view() : std::string_view();
    const ErrorCode error = group->check_fetch(member, request.member_epoch);
    if (error != ErrorCode::none) {
      answer.error_code = api::wire_code(error);
      return answer;
    }
  }
  const Topics* topics = group == nullptr ? nullptr : find(id);
  const bool look_for_open = wanted == Wanted::stable && has_pending(id);
  const auto tell = [&](std::string_view topic, std::int32_t index, const Committed* committed) {
    if (look_for_open && is_pending(id, topic, index)) return not_stable(index);
    if (committed == nullptr) return nothing_committed(index);
    FetchedPartition partition;
    partition.partition_index = index;
    partition.committed_offset = committed->offset;
    partition.committed_leader_epoch = committed->leader_epoch;
    partition.metadata = wire::Text(committed->metadata());
    return partition;
  };

  if (!request.topics) {
    if (topics == nullptr) return answer;
    for (const auto& [name, partitions] : *topics) {
      auto& topic = answer.topics.emplace_back();
      topic.name = name;
      topic.partitions.reserve(partitions.size());
      partitions.each(
          [&](const Committed& committed) { topic.partitions.push_back(tell(name, committed.partition, &committed)); });
    }
    return answer;
  }
  for (const auto& asked : *request.topics) {
    auto& topic = answer.topics.emplace_back();
    topic.name = asked.name.owned();
    topic.topic_id = asked.topic_id;
    const auto found = topics == nullptr ? Topics::const_iterator() : topics->find(asked.name.view());
    const Partitions* partitions = topics == nullptr || found == topics->end() ? nullptr : &found->second;
    topic.partitions.reserve(asked.partition_indexes.size());
    for (const std::int32_t index : asked.partition_indexes) {
      const Committed* committed = nullptr;
      if (partitions != nullptr) {
        const Committed* found_one = partitions->find(index);
        if (found_one != nullptr && is_same_topic(partitions->topic_id_of(*found_one), asked.topic_id))
          committed = found_one;
      }
      topic.partitions.push_back(tell(asked.name.view(), index, committed));
    }
  }
  return answer;
}

// --- From the log ---------------------------------------------------------------------------------------------------

void Offsets::replay(const coordination::StoredRecord& record) {
  constexpr std::size_t type_size = 2;
  constexpr std::size_t partition_size = 4;
  messages::OffsetCommitKey key;  // the legacy one has the same fields
  if (record.key.size() < type_size + partition_size || !decode_key(record.key, key)) return;
  last_written_ = record.offset;
  if (!record.value) {
    Place place{key.group.str(), key.topic.str(), key.partition};
    remove(place.group, place.topic, place.partition);
    remove_pending(place);
    return;
  }

  OffsetCommitValue value;
  if (record_type(record.key) == messages::LegacyOffsetCommitKey::message_key) {
    messages::LegacyOffsetCommitValue legacy;
    if (!decode_value(*record.value, legacy)) return;
    value.offset = legacy.offset;
    value.metadata = legacy.metadata;
    value.commit_timestamp = legacy.commit_timestamp;
  } else if (!decode_value(*record.value, value)) {
    return;
  }
  Committed committed = committed_of(key.partition, value, record.offset);

  if (record.producer_id != no_producer_id) {
    need_group(key.group.view());
    put_pending(record.producer_id, {key.group.str(), key.topic.str(), key.partition},
                {std::move(committed), value.topic_id});
    return;
  }
  const ByteView names = record.key.subspan(type_size, record.key.size() - type_size - partition_size);
  if (last_partitions_ == nullptr || !std::ranges::equal(names, last_names_)) {
    need_group(key.group.view());
    last_partitions_ = &partitions_of(key.group.view(), key.topic.view());
    last_names_.assign(names.begin(), names.end());
  }
  put(*last_partitions_, std::move(committed), value.topic_id);
}

void Offsets::put_pending(ProducerId producer, Place place, Pending pending) {
  open_[place].insert(producer);
  pending_[producer].insert_or_assign(std::move(place), std::move(pending));
}

void Offsets::replay_marker(ProducerId producer, coordination::TransactionEnd end) {
  const auto found = pending_.find(producer);
  if (found == pending_.end()) return;
  auto places = std::move(found->second);
  pending_.erase(found);
  for (const auto& [place, pending] : places) {
    const auto open = open_.find(place);
    if (open == open_.end()) continue;
    open->second.erase(producer);
    if (open->second.empty()) open_.erase(open);
  }
  if (end == coordination::TransactionEnd::aborted) return;
  for (auto& [place, pending] : places) {
    Partitions& partitions = partitions_of(place.group, place.topic);
    const Committed* now = partitions.find(place.partition);
    // A plain commit may have come later: the log says which one counts, not the marker.
    if (now != nullptr && now->written_at >= pending.committed.written_at) continue;
    put(partitions, std::move(pending.committed), pending.topic_id);
  }
}

void Offsets::remove_pending(const Place& place) {
  const auto open = open_.find(place);
  if (open == open_.end()) return;
  for (const ProducerId producer : open->second) {
    const auto pending = pending_.find(producer);
    if (pending != pending_.end()) pending->second.erase(place);
  }
  open_.erase(open);
}

bool Offsets::is_pending(std::string_view group, std::string_view topic, std::int32_t partition) const {
  return !open_.empty() && open_.contains(Place{std::string(group), std::string(topic), partition});
}

bool Offsets::has_pending(std::string_view group) const {
  if (open_.empty()) return false;
  const auto open = open_.lower_bound(Place{std::string(group), {}, INT32_MIN});
  return open != open_.end() && open->first.group == group;
}

}  // namespace highwater::group
