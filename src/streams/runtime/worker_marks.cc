// How the tasks of an application that keeps the order of event time mark cuts (docs/dev/decisions/0046-cuts.md). They
// read their input at their own pace. An order makes the last stage commit, and its result then is that of the cut.
#include <algorithm>
#include <utility>

#include "streams/runtime/worker.h"

namespace highwater::streams {
namespace {

// A shorter hold leaves the timeouts running, or steady traffic would restart them for ever.
constexpr std::int64_t long_marking_ms = 1'000;

bool writes_own_topic(const Plan& plan, std::int32_t subtopology) {
  return std::ranges::any_of(plan.graph.nodes, [&](const NodeSpec& node) {
    return node.subtopology == subtopology && node.topic && !node.parents.empty() &&
           !plan.graph.topics[*node.topic].is_internal;
  });
}

}  // namespace

std::optional<std::int32_t> Worker::find_marking_stage() const {
  if (cuts_ == nullptr || follows_cuts()) return std::nullopt;
  for (const auto& [index, part] : instance_.plan.subtopologies)
    if (writes_own_topic(instance_.plan, index)) return index;
  return std::nullopt;
}

// After a commit.
void Worker::ask_for_mark() {
  if (!marking_stage_) return;
  bool has_written = false;
  for (OwnedTask* owned : active_tasks(*marking_stage_)) has_written |= owned->output->take_has_written();
  if (has_written && parts_.at(*marking_stage_).cut.phase != StageCut::Phase::releasing)
    cuts_->stir(settings_.application_id);
}

// Returns whether the tasks may write. One offset divides the cuts only if none does before all have reported.
bool Worker::mark_cut(std::int32_t subtopology, StageCut& stage) {
  const std::vector<OwnedTask*> active = active_tasks(subtopology);
  if (active.empty()) return true;
  if (!keep_joined(subtopology, stage)) return false;
  const StageId id{settings_.application_id, subtopology};
  const auto order = cuts_->read([&](const CutMachine& machine) { return machine.order_of(id); });
  if (!order) return true;
  if (std::exchange(stage.order, order) != order) {
    stage.phase = StageCut::Phase::releasing;
    commit();
    if (!ok()) return false;
    for (OwnedTask* owned : active) {
      const std::lock_guard lock(owned->shared->mutex);
      owned->whole = order->cut;
      mark_result(*owned->shared, order->cut.number);
    }
    stage.lists_outputs = true;
    stage.phase = StageCut::Phase::reporting;
  }
  if (stage.phase == StageCut::Phase::reporting) report_cut(subtopology, stage);
  return stage.phase == StageCut::Phase::idle && std::ssize(active) == stage.shape.tasks;
}

// A paused worker marks cuts too, so that its result stays readable.
void Worker::mark_cuts() {
  if (!marking_stage_ || !parts_.contains(*marking_stage_)) return;
  if (!has_cut_news_->exchange(false) && !marks_since_) return;
  const bool may_write = mark_cut(*marking_stage_, parts_.at(*marking_stage_).cut);
  const std::int64_t now = monotonic_ms();
  const std::int64_t since = marks_since_.value_or(now);
  marks_since_ = may_write ? std::nullopt : std::optional(since);
  if (may_write && now - since >= long_marking_ms) restart_timeouts();
}

}  // namespace highwater::streams
