#include "broker/engine/quorum/metadata_log/compaction_changes.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "broker/engine/quorum/metadata_log/metadata_batches.h"
#include "broker/engine/quorum/metadata_log/metadata_log.h"
#include "common/machines/metadata/image.h"

namespace highwater::engine {

namespace {

constexpr std::size_t scan_step_bytes = std::size_t{64} << 10;  // one turn of the loop (rule L1)
constexpr std::size_t changed_topics_max = 100'000;             // then the log is read anew

// The topic whose compaction it changes, or "" for all.
std::optional<std::string> changed_topic(const metadata::MetadataRecord& record) {
  const auto* const config = std::get_if<messages::ConfigRecord>(&record.value);
  if (config == nullptr) return std::nullopt;
  const auto type = static_cast<metadata::ResourceType>(config->resource_type);
  const std::string key = config->name.str();
  if (type == metadata::ResourceType::topic && (key == "cleanup.policy" || key == "delete.retention.ms"))
    return config->resource_name.str();
  if (type == metadata::ResourceType::broker &&
      (key == "log.cleanup.policy" || key == "log.cleaner.delete.retention.ms"))
    return std::string();
  return std::nullopt;
}

}  // namespace

void CompactionChanges::is_unchanged(std::string topic, Offset after, Offset last, Reply<bool> reply) {
  if (is_stopping_ || after > last) return reply.complete(false);
  questions_.push_back({std::move(topic), after + 1, last + 1, std::move(reply)});
  if (questions_.size() > 1) return;
  answering_.begin();
  tasks_.spawn(answer_all());
}

io::Task<void> CompactionChanges::stop() {
  is_stopping_ = true;
  co_await answering_.wait(reactor_);
}

io::Task<void> CompactionChanges::answer_all() {
  while (!questions_.empty()) {
    Question& question = questions_.front();
    const bool is_known = co_await cover(question.first, question.end);
    const auto is_changed = [&](const std::string& topic) {
      const auto change = changes_.find(topic);
      return change != changes_.end() && change->second >= question.first;
    };
    question.reply.complete(is_known && !is_changed(question.topic) && !is_changed({}));
    questions_.pop_front();
  }
  answering_.end();
}

io::Task<bool> CompactionChanges::cover(Offset first, Offset end) {
  if (first == end) co_return true;
  if (end_ < first || changes_.size() > changed_topics_max) {
    changes_.clear();
    first_ = end_ = first;
  }
  bool is_read = co_await read(first, first_);
  if (!is_read) co_return false;
  first_ = std::min(first_, first);
  is_read = co_await read(end_, end);
  if (is_read) end_ = std::max(end_, end);
  co_return is_read;
}

io::Task<bool> CompactionChanges::read(Offset first, Offset end) {
  for (Offset next = first; next < end;) {
    LogStore& store = log_.store();
    if (is_stopping_ || next < store.local_start() || end > store.end()) co_return false;
    ReadLimits limits;
    limits.from = next;
    limits.upper = end;
    limits.max_bytes = scan_step_bytes;
    limits.first = ReadLimits::FirstBatch::whole;
    const auto found = co_await store.read(limits);
    if (!found.has_value()) co_return false;
    for (const Slice& slice : found->slices)
      if (!note(slice.view(), next)) co_return false;
    if (next == limits.from) co_return false;
    if (next < end) co_await reactor_.sleep_until(reactor_.now());
  }
  co_return true;
}

// False if a batch is damaged or missing.
bool CompactionChanges::note(ByteView batches, Offset& next) {
  records::BatchScanner scanner(batches);
  while (const auto raw = scanner.next()) {
    if (!raw->has_header() || raw->view().base_offset() > next) return false;
    const auto batch = decode_metadata_batch(raw->view());
    if (!batch.has_value()) return false;
    for (const metadata::MetadataRecord& record : batch->records) {
      const auto topic = changed_topic(record);
      if (!topic.has_value()) continue;
      Offset& last = changes_[*topic];
      last = std::max(last, batch->end.offset);
    }
    next = std::max(next, batch->end.offset + 1);
  }
  return true;
}

}  // namespace highwater::engine
