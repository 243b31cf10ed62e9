#include "sql/server/own_changes.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "sql/engine/engine.h"
#include "sql/server/errors.h"

namespace highwater::sql {
namespace {

constexpr std::size_t pending_statement_bytes = 400;  // with its reservation, and what that keeps of its request

std::size_t pending_size(const TopicWrite& change) {
  std::size_t bytes = pending_statement_bytes + change.topic.size();
  for (const RowRecord& record : change.records)
    bytes += sizeof(RowRecord) + (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
  return bytes;
}

std::unexpected<Error> transaction_has_ended() { return invalid("The transaction was rolled back."); }

}  // namespace

OwnChanges::Epoch OwnChanges::epoch() const {
  const MutexLock lock(mutex_);
  return epoch_;
}

SqlResult<void> OwnChanges::add(Epoch epoch, TopicWrite change, http::Reservation memory) {
  const std::size_t bytes = pending_size(change);
  const MutexLock lock(mutex_);
  if (epoch != epoch_) return transaction_has_ended();
  if (pending_bytes_ + bytes > max_pending_bytes)
    return std::unexpected(Error{ErrorKind::too_large,
                                 fmt::format("The changes of a transaction may take at most {} MiB. Commit more often.",
                                             max_pending_bytes >> 20)});
  if (const auto reserved = memory.resize(bytes); !reserved) return rejected(reserved.error());
  pending_bytes_ += bytes;
  first_pending_.emplace(change.topic, pending_.changes.size());
  pending_.changes.push_back(std::move(change));
  pending_.memory.push_back(std::move(memory));
  return {};
}

SqlResult<OwnChanges::Pending> OwnChanges::take_pending(Epoch epoch) {
  const MutexLock lock(mutex_);
  if (epoch != epoch_) return transaction_has_ended();
  pending_bytes_ = 0;
  first_pending_.clear();
  return std::exchange(pending_, {});
}

void OwnChanges::keep_pending(std::size_t count) {
  const MutexLock lock(mutex_);
  ++epoch_;
  for (; pending_.changes.size() > count; pending_.changes.pop_back()) {
    pending_bytes_ -= pending_.memory.back().bytes();
    pending_.memory.pop_back();
  }
  if (count == 0) pending_ = {};
  std::erase_if(first_pending_, [&](const auto& entry) { return entry.second >= count; });
}

void OwnChanges::end_transaction() {
  keep_pending(0);
  const MutexLock lock(mutex_);
  recent_.clear();
}

std::set<std::string> OwnChanges::pending_topics() const {
  const MutexLock lock(mutex_);
  std::set<std::string> topics;
  for (const auto& [topic, index] : first_pending_) topics.insert(topic);
  return topics;
}

void OwnChanges::note_written(const kafka::Offsets& ends) {
  const MutexLock lock(mutex_);
  for (const auto& [partition, end] : ends) {
    Written& written = written_[partition.topic];
    ++written.version;
    written.ends[partition] = end;
    written.floors.clear();
  }
}

void OwnChanges::forget_dropped(const Catalog& catalog) {
  const MutexLock lock(mutex_);
  if (written_.size() <= max_sources) return;
  std::set<std::string_view> topics;
  for (const auto& [name, source] : catalog.sources) topics.insert(source->topic);
  std::erase_if(written_, [&](const auto& entry) { return !topics.contains(entry.first); });
}

bool OwnChanges::is_empty() const {
  const MutexLock lock(mutex_);
  return pending_.changes.empty() && written_.empty();
}

std::optional<OwnChanges::Written> OwnChanges::written_to(const std::string& topic) const {
  const MutexLock lock(mutex_);
  const auto found = written_.find(topic);
  return found == written_.end() ? std::nullopt : std::optional(found->second);
}

void OwnChanges::note_floor(const std::string& topic, std::uint64_t version, const std::string& reader,
                            streams::CutNumber floor) {
  const MutexLock lock(mutex_);
  const auto found = written_.find(topic);
  if (found == written_.end() || found->second.version != version) return;
  if (found->second.floors.size() >= max_sources) found->second.floors.clear();
  found->second.floors.emplace(reader, floor);
}

void OwnChanges::note_recent(const std::string& reader) {
  const MutexLock lock(mutex_);
  recent_.insert(reader);
}

bool OwnChanges::is_recent(const std::string& reader) const {
  const MutexLock lock(mutex_);
  return recent_.contains(reader);
}

}  // namespace highwater::sql
