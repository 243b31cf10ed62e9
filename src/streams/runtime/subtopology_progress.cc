#include "streams/runtime/subtopology_progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "streams/runtime/plan_routes.h"
#include "streams/runtime/time_sorter.h"

namespace highwater::streams {
namespace {

void sort_input(Task& task, TaskInput& input, std::int64_t start, const Cursors& cursors, TimeSorter::Content content) {
  const auto time_of = [&task, index = input.index,
                        extracts = task.extracts_time(input.index)](const kafka::Received& record) {
    return extracts ? task.peek_time(index, record) : record.timestamp;
  };
  input.set_merge(std::make_unique<TimeSorter>(time_of, start, cursors, content));
}

}  // namespace

std::int64_t SubtopologyProgress::begin(std::span<TaskInputs* const> tasks, std::int64_t now) {
  bool has_new_records = false;
  for (TaskInputs* task : tasks)
    for (TaskInput& input : task->partitions)
      has_new_records |= input.progress.begin_epoch(newest_ + 1, std::max(input.seen, input.end), input.position());
  if (has_new_records) delayed_.push_back({++newest_, now + delay_ms_});
  thin_out(delayed_);
  for (; !delayed_.empty() && delayed_.front().due <= now; delayed_.pop_front()) observed_ = delayed_.front().number;
  return observed_;
}

void SubtopologyProgress::end(std::span<TaskInputs* const> tasks) const {
  for (TaskInputs* task : tasks) {
    for (TaskInput& input : task->partitions) {
      const std::optional<Frontier> frontier = tracker_.frontier(input.partition);
      if (!frontier) {
        input.progress.forget_latest();
        continue;
      }
      input.end = frontier->end;
      input.progress.add(*frontier);
      if (input.merge) input.merge->note_frontier(*frontier);
      if (frontier->time == max_time && frontier->held == max_time && input.has_read(frontier->end))
        input.is_overdue = false;
    }
  }
}

Obstacle SubtopologyProgress::explain(const TaskInputs::Block& block) const {
  const TaskInput& input = *block.input;
  std::optional<Obstacle> found;
  if (block.need == TaskInputs::Need::observation) found = tracker_.obstacle(input.partition.topic);
  if (block.need == TaskInputs::Need::closed_window) found = tracker_.holder(input.partition.topic);
  if (found) return *found;
  if (block.need != TaskInputs::Need::records) return {"", delay_ms_ > 0 ? "max.task.idle.ms has not passed" : ""};
  return {"",
          fmt::format("partition {} cannot be read beyond offset {} of {}: a transaction is open there, or its broker "
                      "is unavailable",
                      input.partition.index, input.fetched, input.end),
          input.fetched};
}

bool order_mixed_input(Task& task, TaskInput& input, const Cursors& cursors) {
  const Frontier latest = input.progress.latest().value_or(Frontier());
  if (input.is_internal || (cursors.empty() && !latest.is_mixed) || (input.merge && !latest.has_regressed))
    return false;
  const InputUse use = use_of(task.plan(), task.subtopology().inputs[input.index]);
  // Sorting could either swap two rows of the table, or skip a record of the stream.
  if (use == InputUse::stream_and_table && cursors.empty()) return false;
  const bool is_table = use == InputUse::table || (use == InputUse::repartitioned_table && !latest.has_stream_writer);
  // It would also swap the records of a writer whose timestamps go back. Only windows and joins gain from that.
  if (latest.has_regressed && !is_table && task.subtopology().inputs.size() == 1 &&
      max_lead(task.plan(), task.options().subtopology) == max_time) {
    if (!input.merge || input.merge->cursors().size() > 1) return false;
    input.set_merge(nullptr);
    return true;
  }
  if (input.merge) return false;
  sort_input(task, input, input.position(), cursors,
             is_table ? TimeSorter::Content::table : TimeSorter::Content::stream);
  if (input.progress.latest()) input.merge->note_frontier(latest);
  return true;
}

void sort_table_input(Task& task, TaskInput& input, std::int64_t start) {
  sort_input(task, input, start, {}, TimeSorter::Content::table);
}

}  // namespace highwater::streams
