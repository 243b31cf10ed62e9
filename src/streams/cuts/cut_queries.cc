// What workers and readers ask the machine.
#include <algorithm>

#include "streams/cuts/cut_machine.h"

namespace highwater::streams {
namespace {

std::string broken_order_of(const Timeline& timeline, CutNumber newest) {
  CutNumber next = 1;
  for (const CutSpan& span : timeline.spans()) {
    if (span.from.number < next || span.until < span.from.number) return "the spans of a timeline overlap";
    if (span.from.number > newest || (span.until > newest && span.until != open_ended))
      return "a span has a future cut";
    next = span.until == open_ended ? open_ended : span.until + 1;
  }
  return {};
}

}  // namespace

const Timeline* CutMachine::timeline_of(const std::string& topic, const std::string& writer) const {
  if (writer.empty()) {
    const auto found = sources_.find(topic);
    return found == sources_.end() ? nullptr : &found->second;
  }
  for (auto it = stages_.lower_bound({writer, 0}); it != stages_.end() && it->first.application == writer; ++it)
    if (it->second.shape.outputs.contains(topic)) return &it->second.timeline;
  return nullptr;
}

const CutMachine::Stage* CutMachine::stage_of(const ResultId& result) const {
  const std::string& application = result.application;
  for (auto it = stages_.lower_bound({application, 0}); it != stages_.end() && it->first.application == application;
       ++it)
    if (it->second.shape.is_last && it->second.shape.revision == result.revision) return &it->second;
  return nullptr;
}

const Timeline* CutMachine::timeline_of(const ResultId& result) const {
  const Stage* stage = stage_of(result);
  return stage != nullptr ? &stage->timeline : nullptr;
}

std::int64_t CutMachine::next_due() const {
  std::int64_t due = max_time;
  for (const StageId& id : clocked_)
    if (const Stage& stage = stages_.at(id); stage.timeline.is_open()) due = std::min(due, stage.due);
  return due;
}

bool CutMachine::has_members(const StageId& id, const StageShape& shape, const std::set<std::int32_t>& tasks) const {
  const auto found = stages_.find(id);
  return found != stages_.end() && found->second.shape == shape &&
         std::ranges::all_of(tasks, [&](std::int32_t task) { return found->second.members.contains(task); });
}

std::shared_ptr<const CutOrder> CutMachine::order_of(const StageId& id) const {
  const auto found = stages_.find(id);
  return found == stages_.end() ? nullptr : found->second.order;
}

bool CutMachine::is_partly_finished(const StageId& id) const {
  const auto found = stages_.find(id);
  return found != stages_.end() && found->second.order && !found->second.finished.empty();
}

bool CutMachine::is_read(const std::string& topic) const { return readers_.contains({topic, ""}); }

std::optional<CutNumber> CutMachine::cut_covering(const std::string& topic, const TopicEnds& ends) const {
  const auto found = sources_.find(topic);
  if (found == sources_.end() || found->second.spans().empty()) return std::nullopt;
  const CutSpan& last = found->second.spans().back();
  return last.ends->at(topic).covers(ends) ? std::optional(last.from.number) : std::nullopt;
}

const TopicEnds* CutMachine::ends_at(const std::string& topic, const std::string& writer, CutNumber number) const {
  const Timeline* timeline = timeline_of(topic, writer);
  const CutSpan* span = timeline != nullptr ? timeline->at(number) : nullptr;
  if (span == nullptr || !span->ends) return nullptr;
  const auto found = span->ends->find(topic);
  return found == span->ends->end() ? nullptr : &found->second;
}

std::optional<SharedCut> CutMachine::newest_shared(std::span<const ResultId> results, CutNumber at_most) const {
  SharedCut shared{.number = std::min(at_most, newest_.number)};
  while (shared.stops.size() < results.size()) {
    const Timeline* timeline = timeline_of(results[shared.stops.size()]);
    const CutSpan* span = timeline != nullptr ? timeline->at_or_before(shared.number) : nullptr;
    if (span == nullptr) return std::nullopt;
    if (span->until < shared.number) {
      shared = {.number = span->until};
      continue;
    }
    if (span->from.number > shared.since.number) shared.since = span->from;
    shared.outdated_at = std::min(shared.outdated_at, span->outdated_at);
    shared.stops.push_back(span->stop);
  }
  return shared;
}

std::vector<CutNumber> CutMachine::stops_of(const ResultId& result) const {
  std::vector<CutNumber> stops;
  if (const Timeline* timeline = timeline_of(result))
    for (const CutSpan& span : timeline->spans()) stops.push_back(span.stop);
  return stops;
}

bool CutMachine::has_joined(const ResultId& result) const {
  const Stage* stage = stage_of(result);
  return stage != nullptr && std::ssize(stage->members) == stage->shape.tasks;
}

bool CutMachine::has_order(const std::string& application) const {
  for (auto it = stages_.lower_bound({application, 0}); it != stages_.end() && it->first.application == application;
       ++it)
    if (it->second.order) return true;
  return false;
}

bool CutMachine::has_order_from(CutNumber number) const {
  return std::ranges::any_of(
      stages_, [number](const auto& entry) { return entry.second.order && entry.second.order->cut.number >= number; });
}

std::string CutMachine::broken_invariant() const {
  for (const auto& [topic, source] : sources_) {
    if (!source.is_open()) return "a source has no present ends";
    if (std::string broken = broken_order_of(source, newest_.number); !broken.empty()) return broken;
  }
  for (const auto& [id, stage] : stages_) {
    if (std::string broken = broken_order_of(stage.timeline, newest_.number); !broken.empty()) return broken;
    const std::vector<CutSpan>& spans = stage.timeline.spans();
    if (stage.order && !spans.empty() && spans.back().until >= stage.order->cut.number)
      return "an order is not later than the spans of its stage";
    if (!stage.timeline.is_open()) continue;
    if (stage.due <= newest_.time) return "a result is current after its due time";
    for (const auto& [topic, writer] : stage.shape.inputs)
      if (const Timeline* input = timeline_of(topic, writer); input == nullptr || !input->is_open())
        return "a result is current although its input is not";
  }
  return {};
}

}  // namespace highwater::streams
