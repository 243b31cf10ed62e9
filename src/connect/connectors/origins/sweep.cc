#include "connect/connectors/origins/sweep.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"

namespace highwater::connect::origins {
namespace {

using Writers = RemovalTarget::Writers;

constexpr int max_sweep_attempts = 1000;
constexpr std::size_t max_later_rereads = 1000;
constexpr std::int64_t sampled_offsets = 100;  // of each partition

// Whose the rows are that the table does not list. Nothing if only the topics can tell.
std::optional<Whose> rest_of(const RemovalTarget::Facts& facts, const Origin& truncated) {
  const TableOrigins& known = facts.origins;
  const std::string& origin = truncated.name;
  if (truncated.may_replace(known.first) && (!known.is_shared || known.since_us != 0)) return Whose::unknown;
  if (origin.empty()) return known.is_shared ? Whose::unknown : Whose::own;
  if (!known.first.empty() && (known.is_shared || known.first != origin))
    return !known.first_has_rest ? Whose::unknown : known.first == origin ? Whose::own : Whose::other;
  if (facts.writers == Writers::other_topics) return Whose::unknown;
  if (known.first_has_rest || facts.writers == Writers::only_this_topic) return Whose::own;
  return std::nullopt;
}

}  // namespace

Sweep::Sweep(const Truncation& truncation, RemovalTargets& targets, OpenReader reader, int task_count)
    : truncation_(truncation),
      targets_(targets),
      target_(targets.open_target(truncation.table, truncation.event, truncation.boundary)),
      reader_(std::move(reader)),
      origin_(origin_of(truncation.event)),
      scope_{.origin = origin_.name, .has_other_tasks = task_count > 1 && truncation.boundary.size() > 1} {}

Sweep::Step Sweep::step() {
  if (phase_ == Phase::inspect) return inspect();
  if (!unsampled_.empty()) {
    HW_TRY(sample_topic(unsampled_.front()));
    unsampled_.pop_front();
    return std::nullopt;
  }
  if (!ranges_.empty()) {
    HW_TRY(read_slice());
    return is_superseded_ ? std::optional(Result{Result::Kind::superseded}) : std::nullopt;
  }
  if (phase_ == Phase::survey) return end_survey();
  if (phase_ == Phase::history || scope_.rest != Whose::unknown || !facts_.has_keys || origin_.name.empty())
    return remove();
  phase_ = Phase::history;
  HW_TRY(add_history_ranges());
  return std::nullopt;
}

Sweep::Step Sweep::inspect() {
  if (++attempts_ > max_sweep_attempts) return retriable("The table keeps changing while its old rows are removed");
  HW_ASSIGN(facts_, target_->inspect());
  if (!facts_.has_rows) return Result();
  const TableOrigins& known = facts_.origins;
  const std::optional<Whose> rest = facts_.has_unlisted_rows ? rest_of(facts_, origin_) : Whose::other;
  scope_.rest = rest.value_or(Whose::unknown);
  scope_.claims_table = !origin_.name.empty() && !known.is_shared && !known.first_has_rest &&
                        (known.first.empty() || known.first == origin_.name) && facts_.writers != Writers::other_topics;
  if (scope_.rest == Whose::other && known.list.empty()) return Result();
  // Rows of other topics must be marked too.
  return scope_.rest == Whose::unknown && !origin_.name.empty() ? begin_survey() : begin_marks();
}

// -- The origins in the topics --

Sweep::Step Sweep::begin_survey() {
  phase_ = Phase::survey;
  if (survey_) return end_survey();
  survey_ = Survey();
  HW_ASSIGN(TopicReader* const reader, reader_());
  HW_ASSIGN(const std::vector<std::string> topics, reader->topics());
  unsampled_.assign(topics.begin(), topics.end());
  if (std::ranges::count(topics, topic()) == 0) unsampled_.push_back(topic());
  return std::nullopt;
}

// The first records tell whether a topic reaches the table. One that has the name of its origin has no other.
TaskResult<> Sweep::sample_topic(const std::string& name) {
  HW_ASSIGN(TopicReader * reader, reader_());
  HW_ASSIGN(const TopicReader::Extent extent, reader->extent(name));
  bool has_rows = false, is_mixed = name == topic() && name != origin_.name;
  for (std::size_t index = 0; index < extent.ends.size(); ++index) {
    const std::int64_t end = std::min(extent.ends[index], extent.starts[index] + sampled_offsets);
    for (std::int64_t next = extent.starts[index]; next < end;) {
      HW_ASSIGN(reader, reader_());  // it fails once the task is cancelled
      HW_ASSIGN(const auto slice, reader->read({name, static_cast<std::int32_t>(index)}, next, end, {}));
      next = slice.next;
      for (const Record& record : slice.records) {
        if (targets_.effect_of(record, truncation_.table) != Effect::row) continue;
        note_origin(record);
        has_rows = true;
        is_mixed = is_mixed || origin_of(record).name != name;
      }
    }
  }
  const bool has_lost_records = std::ranges::count(extent.starts, 0) < std::ssize(extent.starts);
  survey_->has_empty_topic = survey_->has_empty_topic || (has_lost_records && extent.starts == extent.ends);
  if (!has_rows && name != topic()) return {};
  survey_->topics.insert(name);
  survey_->is_complete = survey_->is_complete && !has_lost_records;
  return is_mixed && scope_.claims_table ? add_whole_topic(name) : TaskResult<>();
}

void Sweep::note_origin(const Record& record) {
  const std::string name = origin_of(record).name;
  survey_->has_rows = true;
  survey_->has_others = survey_->has_others || (!name.empty() && name != origin_.name);
  survey_->has_snapshot = survey_->has_snapshot || is_snapshot_row(record);
}

Sweep::Step Sweep::end_survey() {
  scope_.claims_table = scope_.claims_table && !survey_->has_others;
  // If the topics have every row that the origin has ever had, the table's other rows are from someone else.
  const bool has_all_rows = survey_->is_complete && (survey_->has_snapshot || facts_.began_empty) && facts_.has_keys;
  // Otherwise the origin may be one shard, and the others were idle for longer than the retention.
  const bool is_alone = is_named_after(truncation_.table, origin_.name) ||
                        (survey_->has_rows && survey_->is_complete && !survey_->has_empty_topic);
  if (scope_.claims_table && is_alone && !has_all_rows) scope_.rest = Whose::own;
  return begin_marks();
}

// -- Marks --

Sweep::Step Sweep::begin_marks() {
  phase_ = Phase::later;
  ranges_.clear();
  read_to_ = truncation_.boundary;
  if (truncation_.is_next && scope_.rest == Whose::own && !facts_.origins.is_shared) {
    HW_ASSIGN(const bool is_empty, target_->remove_all(scope_));
    if (is_empty) return Result();
  }
  HW_ASSIGN(const bool is_whole, add_later_ranges());
  if (is_whole) return std::nullopt;
  return Result{Result::Kind::impossible, "the topic no longer has all records that follow the truncate event"};
}

TaskResult<bool> Sweep::add_later_ranges() {
  if (!facts_.replaces_rows) return true;
  HW_ASSIGN(TopicReader* const reader, reader_());
  HW_ASSIGN(const TopicReader::Extent extent, reader->extent(topic()));
  if (extent.ends.size() < read_to_.size()) return false;
  read_to_.resize(extent.ends.size());
  for (std::size_t index = 0; index < read_to_.size(); ++index) {
    if (extent.starts[index] > read_to_[index]) return false;
    if (extent.ends[index] <= read_to_[index]) continue;
    ranges_.push_back({{topic(), static_cast<std::int32_t>(index)}, read_to_[index], extent.ends[index]});
    read_to_[index] = extent.ends[index];
  }
  return true;
}

TaskResult<> Sweep::add_whole_topic(const std::string& name) {
  HW_ASSIGN(TopicReader* const reader, reader_());
  HW_ASSIGN(const TopicReader::Extent extent, reader->extent(name));
  for (std::size_t index = 0; index < extent.ends.size(); ++index)
    ranges_.push_back({{name, static_cast<std::int32_t>(index)}, extent.starts[index], extent.ends[index]});
  return {};
}

TaskResult<> Sweep::add_history_ranges() {
  for (const std::string& name : survey_->topics) HW_TRY(add_whole_topic(name));
  for (Range& range : ranges_) {
    const auto index = static_cast<std::size_t>(range.partition.index);
    if (range.partition.topic == topic())
      range.end = std::min(range.end, index < truncation_.boundary.size() ? truncation_.boundary[index] : 0);
  }
  return {};
}

TaskResult<> Sweep::read_slice() {
  Range& range = ranges_.front();
  TopicReader::Slice slice{.next = range.end};
  if (range.next < range.end) {
    HW_ASSIGN(TopicReader* const reader, reader_());
    HW_ASSIGN(slice, reader->read(range.partition, range.next, range.end, {}));
  }
  if ((range.next = slice.next) >= range.end) ranges_.pop_front();
  std::vector<MarkedRow> rows;
  for (const Record& record : slice.records) {
    const Effect effect = targets_.effect_of(record, truncation_.table);
    if (phase_ == Phase::later && effect == Effect::truncate) note_later_truncate(record);
    if (phase_ == Phase::later && later_rereads_.contains(std::string(header_text(record, reread_end_header))))
      is_superseded_ = true;
    if (effect != Effect::row) continue;
    if (phase_ == Phase::survey) note_origin(record);
    if (const unsigned mark = phase_ == Phase::survey ? 0 : mark_of(record); mark != 0) rows.push_back({&record, mark});
  }
  if (phase_ == Phase::survey && survey_->has_others) ranges_.clear();
  return rows.empty() ? TaskResult<>() : target_->mark(rows);
}

// So that a backlog with many truncate events is not read once for each.
void Sweep::note_later_truncate(const Record& record) {
  const kafka::Received &found = *record.origin, &own = *truncation_.event.origin;
  if ((found.partition == own.partition && found.offset == own.offset) || origin_of(record).name != origin_.name)
    return;
  if (read_to_.size() > 1 && !partition_ends(record)) return;
  const std::string_view id = header_text(record, reread_begin_header);
  is_superseded_ = is_superseded_ || id.empty();
  if (!id.empty() && later_rereads_.size() < max_later_rereads) later_rereads_.emplace(id);
}

unsigned Sweep::mark_of(const Record& record) const {
  const bool has_one_origin = scope_.rest == Whose::own && !facts_.origins.is_shared;
  const Origin origin = has_one_origin ? origin_ : origin_of(record);
  const bool is_own = origin.is(origin_.name) || (origin.name.empty() && record.origin->topic == topic());
  if (is_own) return phase_ == Phase::later ? marks::later : marks::own;
  return scope_.rest == Whose::unknown ? marks::other : 0;
}

// -- The removal --

Sweep::Step Sweep::remove() {
  const auto catch_up = [this]() -> TaskResult<> {
    phase_ = Phase::later;
    HW_ASSIGN(const bool is_whole, add_later_ranges());
    if (!is_whole)
      return retriable(
          fmt::format("Records of topic {} were removed (for example by retention) while the sink was rereading the "
                      "topic to apply a truncate event",
                      topic()));
    while (!ranges_.empty()) HW_TRY(read_slice());
    return {};
  };
  HW_ASSIGN(const RemovalTarget::Outcome outcome, target_->remove(scope_, catch_up));
  using Kind = RemovalTarget::Outcome::Kind;
  phase_ = Phase::inspect;
  if (outcome.kind == Kind::again) return std::nullopt;
  if (outcome.kind == Kind::refused) return Result{Result::Kind::refused, outcome.reason};
  if (outcome.kind == Kind::impossible) return Result{Result::Kind::impossible, outcome.reason};
  if (outcome.doubtful == 0) return Result{.presumed = scope_.rest == Whose::own ? outcome.removed : 0};
  return Result{
      .reason = fmt::format("the sink cannot determine which source table {} of the rows came from", outcome.doubtful),
      .lacks_origins = facts_.origins.is_shared};
}

}  // namespace highwater::connect::origins
