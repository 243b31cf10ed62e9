// How reports change the machine, and how it chooses orders.
#include "streams/cuts/cut_machine.h"

#include <algorithm>
#include <utility>

namespace highwater::streams {
namespace {

// Numbers start from the time, so that they also grow when all servers have started again.
constexpr CutNumber numbers_per_ms = 1'000;
// Compaction may have removed rows of an older state from its topic.
constexpr std::int64_t max_skipped_age_ms = 600'000;

Cut later_cut(Cut one, Cut other) { return {std::max(one.number, other.number), std::max(one.time, other.time)}; }

void end_span_by(CutSpan& span, CutNumber until, std::int64_t outdated_at) {
  span.until = std::min(span.until, until);
  span.outdated_at = std::min(span.outdated_at, outdated_at);
}

// The parts of `spans` for which the timeline has ends.
std::vector<CutSpan> intersect(const std::vector<CutSpan>& spans, const Timeline& timeline) {
  const auto is_withheld = [](const auto& entry) { return entry.second.is_withheld; };
  std::vector<CutSpan> parts;
  for (const CutSpan& span : spans) {
    auto other = std::ranges::lower_bound(timeline.spans(), span.from.number, {}, &CutSpan::until);
    for (; other != timeline.spans().end() && other->from.number <= span.until; ++other) {
      if (!other->ends || std::ranges::any_of(*other->ends, is_withheld)) continue;
      CutSpan& part = parts.emplace_back(span);
      part.from = later_cut(span.from, other->from);
      end_span_by(part, other->until, other->outdated_at);
    }
  }
  return parts;
}

}  // namespace

std::set<std::string> CutMachine::apply(const CutReport& report, std::int64_t position) {
  using enum CutReport::Kind;
  if (report.kind == reset) {
    *this = {};
    newest_ = {std::max(report.time * numbers_per_ms, report.newest), report.time};
    epoch_ = newest_.number + position;
    return {};
  }
  if (report.epoch != epoch_) return {};
  newest_.number = std::max({newest_.number, report.newest, report.kind == join ? report.cut.number : 0});
  if (report.kind == advance) on_advance(report.ends, report.time);
  if (report.kind == join) on_join(report);
  if (report.kind == finish) on_finish(report);
  if (report.kind == decline) on_decline(report);
  if (report.kind == stir) on_stir(report);
  if (report.kind == leave) on_leave(report.stage.application, report.time);
  while (!unscheduled_.empty()) {
    const StageId id = std::move(unscheduled_.extract(unscheduled_.begin()).value());
    if (const auto found = stages_.find(id); found != stages_.end()) schedule(id, found->second);
  }
  return std::exchange(changed_, {});
}

// -- Reports --

void CutMachine::on_advance(const Ends& ends, std::int64_t time) {
  const auto is_new = [this](const auto& entry) { return !cut_covering(entry.first, entry.second); };
  if (std::ranges::none_of(ends, is_new) && next_due() > time) return;
  begin_cut(time);
  for (const auto& entry : ends) {
    if (!is_new(entry)) continue;
    Timeline& source = sources_[entry.first];
    Ends merged = source.spans().empty() ? Ends() : *source.spans().back().ends;
    merged[entry.first].merge(entry.second);
    source.close(newest_);
    source.add({.from = newest_, .ends = std::make_shared<const Ends>(std::move(merged))});
    close_readers(entry.first, "");
  }
}

void CutMachine::on_join(const CutReport& report) {
  if (report.tasks.empty() || *report.tasks.rbegin() >= report.shape.tasks) return;
  begin_cut(report.time);
  // A stage that marks cuts is the only one of its application, whatever stages an earlier plan had.
  const auto is_displaced = [&](const auto& entry) {
    return entry.first != report.stage && (report.shape.inputs.empty() || entry.second.shape.inputs.empty());
  };
  const std::string& application = report.stage.application;
  if (std::any_of(stages_.lower_bound({application, 0}), stages_.upper_bound({application, INT32_MAX}), is_displaced))
    on_leave(application, report.time);
  Stage& stage = stages_[report.stage];
  if (stage.shape != report.shape) {
    close(report.stage, stage);
    unlist(report.stage, stage);
    stage = {.shape = report.shape, .ordered = stage.ordered};
    for (const auto& input : stage.shape.inputs) readers_[input].insert(report.stage);
  }
  for (const std::int32_t task : report.tasks) stage.members[task] = report.cut;
  changed_.insert(application);
  // After a long pause, the stage gets the latest cut instead, which may be the same.
  if (stage.order && stage.order->cut.time < newest_.time - max_skipped_age_ms)
    stage.ordered = std::exchange(stage.order, nullptr)->cut.number - 1;
  force(report.stage, stage);
  // So a result can be read at once after a start, and also if its application is paused.
  const auto agrees = [&](const auto& member) { return member.second == report.cut; };
  if (stage.shape.is_last && report.cut.number > 0 && stage.timeline.spans().empty() && !stage.order &&
      std::ssize(stage.members) == stage.shape.tasks && std::ranges::all_of(stage.members, agrees))
    stage.timeline.add(
        {.from = report.cut, .until = report.cut.number, .outdated_at = newest_.time, .stop = report.cut.number});
}

void CutMachine::on_finish(const CutReport& report) {
  const auto found = stages_.find(report.stage);
  if (found == stages_.end()) return;
  Stage& stage = found->second;
  if (!stage.order || stage.order->cut.number != report.cut.number) return;
  for (const std::int32_t task : report.tasks)
    if (task < stage.shape.tasks) stage.finished.insert(task);
  Ends written = *stage.written;
  for (const auto& [topic, ends] : report.ends) written[topic].merge(ends);
  if (written != *stage.written) stage.written = std::make_shared<const Ends>(std::move(written));
  stage.due = std::min(stage.due, report.due);
  if (std::ssize(stage.finished) < stage.shape.tasks) return;
  stage.last = std::exchange(stage.order, nullptr);
  if (stage.due != max_time) clocked_.insert(report.stage);
  // The tasks of a stage that marks cuts have waited for each other.
  if (stage.shape.inputs.empty()) changed_.insert(report.stage.application);
  add_span(report.stage, stage, stage.last->cut);
}

void CutMachine::on_decline(const CutReport& report) {
  const auto found = stages_.find(report.stage);
  if (found == stages_.end()) return;
  Stage& stage = found->second;
  if (!stage.order || stage.order->cut.number != report.cut.number) return;
  begin_cut(report.time);
  stage.ordered = std::exchange(stage.order, nullptr)->cut.number - 1;
  force(report.stage, stage);
}

void CutMachine::on_stir(const CutReport& report) {
  const std::string& application = report.stage.application;
  for (auto it = stages_.lower_bound({application, 0}); it != stages_.end() && it->first.application == application;
       ++it) {
    if (!it->second.shape.is_last) continue;
    begin_cut(report.time);
    force(it->first, it->second);
  }
}

void CutMachine::on_leave(const std::string& application, std::int64_t time) {
  for (auto it = stages_.lower_bound({application, 0}); it != stages_.end() && it->first.application == application;) {
    begin_cut(time);
    close(it->first, it->second);
    unlist(it->first, it->second);
    changed_.insert(application);
    it = stages_.erase(it);
  }
}

// -- Spans --

void CutMachine::begin_cut(std::int64_t time) {
  static const auto no_ends = std::make_shared<const Ends>();
  newest_ = {newest_.number + 1, std::max(newest_.time, time)};
  clock_.close(newest_);
  clock_.add({.from = newest_, .stop = newest_.number, .ends = no_ends});
  for (const StageId& id : clocked_)
    if (Stage& stage = stages_.at(id); stage.due <= newest_.time) close(id, stage);
}

void CutMachine::force(const StageId& id, Stage& stage) {
  stage.floor = newest_;
  stage.is_forced = true;
  close(id, stage);
}

void CutMachine::close(const StageId& id, Stage& stage) {
  unscheduled_.insert(id);
  if (!stage.timeline.close(newest_)) return;
  for (const std::string& topic : stage.shape.outputs) close_readers(topic, id.application);
}

void CutMachine::close_readers(const std::string& topic, const std::string& writer) {
  if (const auto found = readers_.find({topic, writer}); found != readers_.end())
    for (const StageId& reader : found->second) close(reader, stages_.at(reader));
}

void CutMachine::unlist(const StageId& id, const Stage& stage) {
  clocked_.erase(id);
  for (const auto& input : stage.shape.inputs) {
    readers_[input].erase(id);
    if (readers_[input].empty()) readers_.erase(input);
  }
}

// The result of the last stop holds from this cut on, for as long as the inputs and the clock do not change it.
void CutMachine::add_span(const StageId& id, Stage& stage, Cut from) {
  CutSpan span{.from = from, .stop = stage.last->cut.number, .ends = stage.written};
  for (const auto& [topic, writer] : stage.shape.inputs) {
    const Timeline* input = timeline_of(topic, writer);
    const CutSpan* read = input != nullptr ? input->at(from.number) : nullptr;
    // One that was thinned out meanwhile has ended.
    end_span_by(span, read != nullptr ? read->until : stage.reach.number,
                read != nullptr ? read->outdated_at : stage.reach.time);
  }
  if (stage.floor.number > from.number) end_span_by(span, stage.floor.number - 1, stage.floor.time);
  if (stage.due <= newest_.time) {
    const auto due =
        std::ranges::lower_bound(clock_.spans(), stage.due, {}, [](const CutSpan& it) { return it.from.time; });
    end_span_by(span, due == clock_.spans().begin() ? from.number : std::max(std::prev(due)->until, from.number),
                stage.due);
  }
  stage.timeline.add(std::move(span));
  unscheduled_.insert(id);
  for (const std::string& topic : stage.shape.outputs)
    if (const auto found = readers_.find({topic, id.application}); found != readers_.end())
      unscheduled_.insert(found->second.begin(), found->second.end());
}

// -- Orders --

// The ranges of cuts from `lowest` on for which all inputs have ends.
std::vector<CutSpan> CutMachine::candidates_of(const Stage& stage, Cut lowest) const {
  std::vector<CutSpan> candidates{{.from = lowest}};
  for (const auto& [topic, writer] : stage.shape.inputs) {
    const Timeline* input = timeline_of(topic, writer);
    if (input == nullptr) return {};
    candidates = intersect(candidates, *input);
  }
  return stage.due <= newest_.time ? intersect(candidates, clock_) : candidates;
}

std::optional<CutSpan> CutMachine::choose(const Stage& stage) const {
  const std::vector<CutSpan>& own = stage.timeline.spans();
  const Cut next{std::max(stage.ordered, own.empty() ? 0 : own.back().until) + 1, 0};
  std::vector<CutSpan> candidates = candidates_of(stage, later_cut(next, stage.floor));
  // A stage that reads no source need not wait for writers that are paused.
  const auto is_source = [](const auto& input) { return input.second.empty(); };
  if (candidates.empty() && std::ranges::none_of(stage.shape.inputs, is_source))
    candidates = candidates_of(stage, next);
  if (candidates.empty()) return std::nullopt;
  if (stage.is_forced) return candidates.back();
  const auto rank = [&](const CutSpan& it) {
    if (it.outdated_at < newest_.time - max_skipped_age_ms) return it.from.number - newest_.number - 1;
    return CutNumber{roundness(it.from.number, std::min(it.until, newest_.number))};
  };
  return std::ranges::max(candidates, {}, rank);
}

void CutMachine::schedule(const StageId& id, Stage& stage) {
  if (stage.order || stage.timeline.is_open() || std::ssize(stage.members) < stage.shape.tasks) return;
  const std::optional<CutSpan> chosen = choose(stage);
  if (!chosen || chosen->from.number > newest_.number) return;
  CutOrder order{.cut = chosen->from, .lists_outputs = stage.is_forced};
  for (const auto& [topic, writer] : stage.shape.inputs)
    if (const TopicEnds* ends = ends_at(topic, writer, order.cut.number)) order.ends[topic] = *ends;
  stage.reach = {std::min(chosen->until, newest_.number), std::min(chosen->outdated_at, newest_.time)};
  if (!stage.is_forced && stage.last && stage.last->ends == order.ends && stage.due > order.cut.time)
    return add_span(id, stage, order.cut);
  stage.is_forced = false;
  stage.ordered = order.cut.number;
  stage.order = std::make_shared<const CutOrder>(std::move(order));
  stage.finished.clear();
  stage.due = max_time;
  clocked_.erase(id);
  changed_.insert(id.application);
}

}  // namespace highwater::streams
