#include "sql/execution/fault_ledger.h"

#include <fmt/core.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "streams/operators/task.h"

namespace highwater::sql {
namespace {

std::string failed_row_text(std::span<const Value> row) {
  constexpr std::size_t max_value_bytes = 40;
  std::string text;
  for (const Value& value : row.first(std::min<std::size_t>(row.size(), 20))) {
    const std::string whole = serde::to_json(value);
    text += fmt::format("{}{:.{}}", text.empty() ? "" : ", ", whole, max_value_bytes);
  }
  return text;
}

std::string input_topic_id(streams::Task& task, std::string_view topic) {
  for (const std::size_t input : task.subtopology().inputs)
    if (task.plan().graph.topics[input].name == topic) return std::string(task.host().topic_id(input));
  return {};
}

// The place of a captured table's row in its internal topic would tell a user nothing.
bool is_shared_row(const streams::Task& task, const kafka::Received& record) {
  return std::ranges::any_of(task.plan().graph.topics, [&](const streams::TopicSpec& topic) {
    return topic.uncompacted_ms > 0 && topic.name == record.topic;
  });
}

}  // namespace

struct FaultLedger::Unclaimed {
  std::thread::id thread;
  Fault fault;
  std::optional<cdc::Replacement> replacement;  // of the fault's topic, instead of the fault
};

FaultLedger::FaultLedger(Options options) : options_(options) {}
FaultLedger::~FaultLedger() = default;

void FaultLedger::report(const ProcessingError& error) {
  using Span = ProcessingError::Span;
  if (error.copies == 0) return;
  Fault fault{.topic = std::string(error.topic), .text = std::string(error.text), .place = std::string(error.place)};
  if (fault.text.ends_with(fault.place)) fault.text.resize(fault.text.size() - fault.place.size());
  if (fault.text.ends_with('.')) fault.text.pop_back();
  if (!error.row.empty()) fault.text += fmt::format(", in the row ({})", failed_row_text(error.row));
  if (error.span != Span::lasting) {
    fault.kind = Fault::Kind::rows;
    fault.id = fault_id(fault.place.empty() ? fault.text : fault.place);
    fault.rows = error.span == Span::begins ? error.copies : -error.copies;
    fault.revision = error.revision;
  }
  queue(std::move(fault));
}

void FaultLedger::report_unreadable(const kafka::Received& record, std::string_view text, std::uint64_t key) {
  queue({.kind = Fault::Kind::record,
         .topic = std::string(record.topic),
         .id = key,
         .text = std::string(text),
         .place = input_place(record.topic, record.partition, record.offset),
         .partition = record.partition,
         .offset = record.offset,
         .time_ms = record.timestamp});
}

void FaultLedger::report_replacement(const std::string& topic, cdc::Replacement replacement) {
  queue({.topic = topic}, std::move(replacement));
}

void FaultLedger::queue(Fault fault, std::optional<cdc::Replacement> replacement) {
  const MutexLock lock(mutex_);
  unclaimed_.push_back({std::this_thread::get_id(), std::move(fault), std::move(replacement)});
  has_unclaimed = true;
}

void FaultLedger::claim(streams::Task& task, const kafka::Received* record) {
  const MutexLock lock(mutex_);
  const auto is_own = [thread = std::this_thread::get_id()](const Unclaimed& it) { return it.thread == thread; };
  if (std::ranges::none_of(unclaimed_, is_own)) return;
  Entry& entry = tasks_[{task.options().subtopology, task.options().partition}];
  Faults& faults = entry.faults;
  const std::int64_t repairs = faults.repairs;
  for (Unclaimed& it : unclaimed_) {
    if (!is_own(it)) continue;
    Fault& fault = it.fault;
    if (it.replacement) {
      faults.replacements[fault.topic] = std::move(*it.replacement);
      continue;
    }
    if (fault.kind == Fault::Kind::record) fault.topic_id = input_topic_id(task, fault.topic);
    if (fault.place.empty() && record != nullptr && !is_shared_row(task, *record))
      fault.place = input_place(record->topic, record->partition, record->offset);
    faults.add(std::move(fault));
  }
  if (reads_ == Reads::commits && !entry.has_committed_fault && faults.list.empty()) faults.repairs = repairs;
  std::erase_if(unclaimed_, is_own);
  has_unclaimed = !unclaimed_.empty();
  on_change();
}

void FaultLedger::on_removed(Id task, const kafka::TopicEvent& event) {
  const kafka::Position next = event.next.value_or(event.position.value_or(kafka::Position()));
  const std::int64_t first = event.position.value_or(kafka::Position()).offset;
  const MutexLock lock(mutex_);
  tasks_[task].faults.add({.kind = Fault::Kind::record,
                           .topic = event.partition.topic,
                           .text = "It was removed before the query had read it",
                           .place = input_place(event.partition.topic, event.partition.index, first),
                           .topic_id = next.topic_id,
                           .partition = event.partition.index,
                           .offset = std::max(next.offset - 1, first)});
  on_change();
}

void FaultLedger::replace_row(const kafka::Received& record) {
  const std::uint64_t key = fault_id(record.key.value_or(""));
  const MutexLock lock(mutex_);
  for (auto& [id, entry] : tasks_) {
    if (id.second != record.partition || entry.closed_as != 0) continue;
    const std::int64_t repairs = entry.faults.repairs;
    entry.faults.replace_row(record.topic, key);
    if (entry.faults.repairs != repairs) on_change();
  }
}

void FaultLedger::on_change() {
  all_.reset();
  has_any_ = std::ranges::any_of(
      tasks_, [](const auto& entry) { return entry.second.closed_as == 0 && !entry.second.faults.list.empty(); });
  const auto is_row = [](const Fault& it) { return it.kind == Fault::Kind::record && it.id != 0; };
  has_unreadable_rows_ = std::ranges::any_of(tasks_, [&](const auto& entry) {
    return entry.second.closed_as == 0 && std::ranges::any_of(entry.second.faults.list, is_row);
  });
}

void FaultLedger::set_revision(std::uint64_t revision) {
  const MutexLock lock(mutex_);
  revision_ = revision;
}

void FaultLedger::set_filling(Filling filling) {
  std::vector<std::function<void()>> wakers;
  {
    const MutexLock lock(mutex_);
    if (std::exchange(filling_, filling) == filling) return;
    const bool fills = filling == Filling::yes;
    for (auto& [id, entry] : tasks_)
      if (std::exchange(entry.faults.is_filling, fills) != fills && entry.wake) wakers.push_back(entry.wake);
    all_.reset();
  }
  if (!wakers.empty()) ++edits;
  for (const std::function<void()>& wake : wakers) wake();
}

void FaultLedger::open(Id task, std::optional<std::string_view> stored, std::size_t task_count,
                       std::function<void()> wake) {
  const MutexLock lock(mutex_);
  Faults faults = stored ? Faults::decode(*stored) : Faults{.is_filling = options_.starts_filling};
  if (filling_) faults.is_filling = filling_ == Filling::yes;
  faults.start_revision(revision_);
  // A stored note may lack the texts.
  for (Fault& fault : faults.list)
    for (const Fault& known : tasks_[task].faults.list)
      if (fault.text.empty() && fault.kind == known.kind && fault.id == known.id && fault.place == known.place)
        fault.text = known.text;
  const bool has_fault = !faults.list.empty();
  tasks_[task] = {std::move(faults), std::move(wake), has_fault};
  task_count_ = task_count;
  on_change();
}

void FaultLedger::close(Id task) {
  const MutexLock lock(mutex_);
  const auto found = tasks_.find(task);
  if (found == tasks_.end() || found->second.closed_as != 0) return;
  found->second.closed_as = ++closings_;
  found->second.wake = nullptr;
  on_change();
}

std::string FaultLedger::text_of(Id task, std::size_t max_bytes) {
  const MutexLock lock(mutex_);
  Entry& entry = tasks_[task];
  entry.has_committed_fault = !entry.faults.list.empty();
  return entry.faults.encode(max_bytes, options_.texts);
}

FaultsPtr FaultLedger::all() const {
  const MutexLock lock(mutex_);
  if (all_) return *all_;
  Faults merged{.is_filling = true};
  std::size_t active = 0;
  for (const auto& [id, entry] : tasks_) {
    if (entry.closed_as != 0) continue;
    ++active;
    merged.merge(entry.faults);
  }
  return all_.emplace(active > 0 && active >= task_count_ ? std::make_shared<const Faults>(std::move(merged))
                                                          : nullptr);
}

Faults FaultLedger::all_with(const Committed& committed) const {
  const MutexLock lock(mutex_);
  const auto is_newer = [&](const Entry& it) { return it.closed_as == 0 || it.closed_as > committed.closings; };
  Faults merged{.is_filling = true};
  for (const auto& [id, entry] : tasks_)
    if (is_newer(entry)) merged.merge(entry.faults);
  for (const auto& [id, faults] : committed.tasks)
    if (const auto own = tasks_.find(id); own == tasks_.end() || !is_newer(own->second)) merged.merge(faults);
  return merged;
}

std::uint64_t FaultLedger::closings() const {
  const MutexLock lock(mutex_);
  return closings_;
}

}  // namespace highwater::sql
