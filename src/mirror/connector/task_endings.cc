// Promotion and failover. Both are decided durably, and then take the same steps, which need only the target.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/mirror.h"
#include "mirror/connector/task.h"
#include "mirror/connector/topic_requests.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirror::CopyPoint;
using mirror::Progress;
using Outcome = client::admin::MirrorAppended::Outcome;

constexpr std::size_t topics_per_change = 500;
// A source without producers still grows by the markers of transactions that time out.
constexpr Offset markers_max = 100;
constexpr Milliseconds last_look_time{1000};

MirrorAppends probes_of(const MirrorState& state, const std::set<std::string>& topics) {
  MirrorAppends probes;
  for (const std::string& name : topics) {
    const TopicState& topic = state.topics.at(name);
    const Uuid id = Uuid::from_text(topic.target_id).value_or(Uuid());
    for (std::int32_t index = 0; std::cmp_less(index, topic.partitions.size()); ++index)
      probes[{name, index}] = {id, {}};
  }
  return probes;
}

bool is_gone(const kafka::Error& error) {
  return mirroring::is_missing_topic(error) || error.code == api::wire_code(api::ErrorCode::unknown_topic_id);
}

std::string obstacle_of(const client::GroupPartition& partition,
                        const kafka::Result<client::admin::MirrorAppended>& result) {
  if (!result) return result.error().text;
  return fmt::format(fmt::runtime(result->outcome == Outcome::not_supported
                                      ? "Broker {} leads {}, and is not a Highwater node that supports mirrors"
                                      : "Waiting for broker {}, which leads {}"),
                     result->leader, partition.text());
}

}  // namespace

// No task may have run since. The source is probably down, so it gets only a moment.
void MirrorTask::note_recreated(const Names& topics) {
  if (topics.empty()) return;
  const auto source =
      clusters_.source.with({.timeout = last_look_time, .unreachable_timeout = last_look_time}).describe_topics(topics);
  if (!source) return;
  for (const auto& [name, facts] : source->topics) {
    TopicState& topic = state().topics.at(name);
    const std::string copied_id = topic.source_id.value_or("");
    if (!facts || copied_id.empty() || facts->id.empty() || facts->id == copied_id) continue;
    for (mirror::Checkpoint& partition : topic.partitions)
      partition.fault = mirror::Fault{mirror::Fault::Kind::recreated, partition.point.value_or(CopyPoint()).end};
  }
}

void MirrorTask::begin_ending(const Names& topics, Phase phase) {
  if (options_.wanted_topics.empty() && state().phase == Phase::mirroring) {
    state().phase = phase == Phase::promoting ? Phase::promoted : Phase::failed_over;
    refused_.clear();
    store_.save_soon();
  }
  if (topics.empty()) return;
  read_progress();
  copier_->with([&](mirror::Copier& copier) {
    for (const std::string& name : topics) copier.remove_topic(name);
  });
  for (const std::string& name : topics) {
    state().topics.at(name).phase = phase;
    notes_.at(name).is_in_copier = false;
  }
  store_.save_soon();
}

// -- The decision to promote --

bool MirrorTask::is_promotion_wanted() const {
  const MirrorState& mirror = store_.state();
  if (options_.wanted != Wanted::promote || mirror.phase != Phase::mirroring) return false;
  if (!mirror.refusal.empty() && mirror.refused_request == options_.request) return false;
  return !is_promotion_decided_;
}

void MirrorTask::refuse_promotion(const std::string& reason) {
  state().refused_request = options_.request;
  state().refusal = "The mirror was not promoted, and continues copying. " + reason;
  context_.report_error(state().refusal);
  promotion_.reset();
  store_.save_soon();
}

// The error refuses the promotion.
Result<bool> MirrorTask::is_source_drained(const Names& topics) {
  const mirror::TopicProgress progress = confirmed_progress();
  std::string obstacle;
  std::int64_t end_sum = 0;
  for (const std::string& name : topics) {
    if (is_paused(name))
      return failure(fmt::format(
          "The 'topics' setting no longer matches {}; use a failover instead of a promotion for that topic", name));
    if (!notes_.at(name).error.empty()) return failure(notes_.at(name).error);
    if (!notes_.at(name).acl_refusal.empty()) return failure(notes_.at(name).acl_refusal);
    if (!notes_.at(name).is_in_copier) {
      obstacle = "Waiting for topic " + name;
      continue;
    }
    const std::vector<Progress>& partitions = progress.at(name);
    for (std::int32_t index = 0; std::cmp_less(index, partitions.size()); ++index) {
      const Progress& partition = partitions[static_cast<std::size_t>(index)];
      if (partition.fault) return failure(mirror::describe_fault(name, index, partition));
      if (partition.state != Progress::State::copying) {
        obstacle = fmt::format("Waiting for {}-{}. {}", name, index, partition.obstacle);
        continue;
      }
      const Offset first_end = promotion_->first_ends.try_emplace({name, index}, partition.source_end).first->second;
      if (partition.point->end > first_end || partition.source_end > first_end + markers_max)
        return failure(fmt::format(
            "The source is still receiving records: {}-{} went from offset {} to {}. Stop its producers first", name,
            index, first_end, partition.source_end));
      end_sum += partition.source_end;
      if (partition.point->position < partition.source_end)
        obstacle =
            fmt::format("{}-{} has {} offsets left to copy, which {}", name, index,
                        partition.source_end - partition.point->position,
                        schema_job_.error.empty() ? "may be unreadable until an open transaction on the source ends"
                                                  : "wait for the schemas to be copied. " + schema_job_.error);
      if (partition.needs_audit)
        obstacle =
            fmt::format("Checking {}-{} for tombstones that the source removed before they were copied", name, index);
    }
  }
  const Instant now = io::read_monotonic();
  if (std::exchange(promotion_->end_sum, end_sum) != end_sum) promotion_->quiet_since = now;
  if (obstacle.empty() && now < promotion_->quiet_since + Duration::from_ms(config_.integer("mirror.promote.quiet.ms")))
    obstacle = "Checking that the source receives no new records";
  promotion_obstacle_ = obstacle;
  return obstacle.empty();
}

MirrorTask::Names MirrorTask::topics_to_promote() const {
  Names topics = topics_in(Phase::mirroring);
  std::erase_if(topics, [this](const std::string& name) { return options_.wanted_of(name) != Wanted::promote; });
  return topics;
}

TaskResult<bool> MirrorTask::is_ready_to_promote() {
  for (const auto& [name, reason] : refused_)
    if (options_.wanted_of(name) == Wanted::promote) return fatal(reason);
  const Names topics = topics_to_promote();
  if (schemas_ && schemas_->plan())
    for (const std::string& name : schemas_->plan()->held)
      if (topics.contains(name)) return fatal(schemas_->plan()->hold_reason);
  const Result<bool> drained = is_source_drained(topics);
  if (!drained) return fatal(drained.error().text);
  if (!*drained) promotion_->stage = Promotion::Stage::drain;
  return *drained;
}

// The drained topics are the cut of these offsets. Other topics go on being copied.
TaskResult<bool> MirrorTask::read_last_groups() {
  HW_ASSIGN(auto differing, groups_->read(topic_scope(), known_source_ends()));
  if (!differing) return false;
  HW_ASSIGN(const bool is_ready, is_ready_to_promote());
  if (!is_ready) return false;
  const Names topics = topics_to_promote();
  promotion_->ranges = ranges_of(current_progress());
  std::erase_if(promotion_->ranges, [&](const auto& entry) { return !topics.contains(entry.first.topic); });
  for (const std::string& name : topics)
    for (std::int32_t index = 0; std::cmp_less(index, state().topics.at(name).partitions.size()); ++index)
      if (!promotion_->ranges.contains({name, index})) return false;
  HW_ASSIGN(const auto reader, groups_->find_readers(promotion_->ranges));
  if (reader) return fatal(*reader);
  groups_->offer(std::move(*differing));
  return true;
}

TaskResult<bool> MirrorTask::copy_last_objects() {
  using Stage = Promotion::Stage;
  Stage& stage = promotion_->stage;
  if (stage == Stage::schemas) {
    if (schemas_) {
      if (!has_ended_import_) return retriable(schema_job_.error);
      schemas_->start_over();
      HW_ASSIGN(const bool has_schemas, schemas_->sync(store_, topic_scope(), inventory_.inventory()));
      if (!has_schemas) return false;
    }
    stage = Stage::schema_settings;
  }
  if (stage == Stage::schema_settings) {
    if (schemas_) {
      HW_ASSIGN(const bool has_settings, schemas_->sync_settings(topic_scope(), inventory_.inventory()));
      if (!has_settings) return false;
    }
    settings_done_.clear();
    for (bool is_done = !config_.flag("sync.topic.configs.enabled"); !is_done;) {
      HW_ASSIGN(is_done, sync_settings());
    }
    HW_ASSIGN(const bool has_acls, sync_acls());
    if (!has_acls) return false;
    HW_TRY(list_source_topics());
    if (!groups_) return true;
    cuts_.clear();
    is_cut_overdue_ = false;
    groups_->withdraw_offers();
    groups_->start_over();
    connectors_->start_over();
    stage = Stage::read_connectors;
  }
  promotion_obstacle_ = "Copying the offsets of groups and connectors";
  if (stage == Stage::read_connectors) {
    HW_ASSIGN(auto differing, connectors_->read(*source_topics_, topic_scope()));
    if (!differing) return false;
    promotion_->connectors = std::move(*differing);
    stage = Stage::read_groups;
  }
  if (stage == Stage::read_groups) {
    HW_ASSIGN(const bool has_groups, read_last_groups());
    if (!has_groups) return false;
    stage = Stage::commit_groups;
  }
  groups_->commit(promotion_->ranges);
  if (groups_->has_offers()) return false;
  if (std::optional<TaskError> error = groups_->failure()) {
    error->text += ". To promote without that group, add it to groups.exclude";
    return std::unexpected(std::move(*error));
  }
  HW_TRY(connectors_->commit(promotion_->connectors, topic_scope(), topics_to_promote()));
  connectors_->name_running(promotion_->connectors);
  update_inventory();
  HW_TRY(sync_group_settings());
  return true;
}

// A fatal error refuses the promotion.
TaskResult<> MirrorTask::advance_promotion() {
  if (!promotion_) promotion_ = Promotion();
  if (promotion_->stage == Promotion::Stage::drain) {
    HW_ASSIGN(const bool is_ready, is_ready_to_promote());
    // The last records need not wait for the next interval.
    if (!is_ready && schemas_ && has_ended_import_ && schema_trouble().empty()) schema_job_.due_at = {};
    if (!is_ready) return {};
    // The periodic copying finds out when they are gone, unless its cut is stuck.
    if (const auto waits = mirroring::promotion_waits(inventory_.inventory(), topics_to_promote());
        !waits.empty() && !is_cut_overdue_)
      return retriable(waits.front());
    promotion_->stage = Promotion::Stage::schemas;
  }
  const TaskResult<bool> is_copied = copy_last_objects();
  if (is_copied && !*is_copied) {
    has_more_work_ = true;
    return {};
  }
  promotion_->stage = Promotion::Stage::drain;
  HW_TRY(is_copied);
  HW_TRY(discover());
  HW_ASSIGN(const bool is_still_ready, is_ready_to_promote());
  if (!is_still_ready || !admitted_.empty()) return {};
  const Names topics = topics_to_promote();
  update_inventory();
  const auto conflicts =
      mirroring::promotion_conflicts(inventory_.inventory(), options_.wanted_topics.empty() ? Names() : topics);
  if (!conflicts.empty()) return fatal(conflicts.front());
  if (const auto waits = mirroring::promotion_waits(inventory_.inventory(), topics); !waits.empty())
    return retriable(waits.front());
  begin_ending(topics, Phase::promoting);
  is_promotion_decided_ = true;
  return {};
}

// -- The steps after the decision --

MirrorTask::Names MirrorTask::topics_at(Step step) const {
  Names names;
  for (const auto& [name, topic] : store_.state().topics)
    if (is_ending(topic.phase) && notes_.at(name).step == step) names.insert(names.end(), name);
  return names;
}

bool MirrorTask::advance_endings() {
  if (!store_.is_saved()) return false;
  const auto steps_left = [this] {
    int sum = 0;
    for (const auto& [name, topic] : state().topics)
      if (is_ending(topic.phase)) sum += 1 + static_cast<int>(Step::confirm) - static_cast<int>(notes_.at(name).step);
    return sum;
  };
  const int before = steps_left();
  if (before == 0) return false;
  // First, because the ends that are read below are not stored yet.
  change_owner(topics_at(Step::release), std::nullopt, Step::confirm);
  confirm_release(topics_at(Step::confirm));
  look_at(topics_at(Step::look));
  change_owner(topics_at(Step::fence), fenced_owner(), Step::record);
  record_ends(topics_at(Step::record));
  const bool has_advanced = steps_left() < before;
  if (has_advanced) ending_advanced_at_ = io::read_monotonic();
  // Leaders see a change some milliseconds after the controller.
  return io::read_monotonic() < ending_advanced_at_ + Duration::from_seconds(1);
}

void MirrorTask::look_at(const Names& topics) {
  if (topics.empty()) return;
  const kafka::SettingQuery query{{std::string(api::mirror_topic_key)}};
  const auto described = clusters_.target.describe_topics(topics);
  for (const auto& [name, settings] : clusters_.target.describe_settings_of(kafka::Owner::topic, topics, query)) {
    TopicState& topic = state().topics.at(name);
    TopicNotes& notes = notes_.at(name);
    const kafka::Result<kafka::TopicFacts> facts =
        described ? described->topics.at(name) : std::unexpected(described.error());
    if (facts ? facts->id != topic.target_id : mirroring::is_missing_topic(facts.error())) {
      finish_without_copy(name);
    } else if (!facts || !settings) {
      notes.error = (facts ? settings.error() : facts.error()).text;
    } else if (const std::string value = owner_of(*settings); value == owner() || value == fenced_owner()) {
      topic.partitions.resize(facts->partitions.size());
      notes.step = Step::fence;
    } else {
      finish(name);  // the ends were stored before the key was removed
    }
  }
}

void MirrorTask::change_owner(const Names& topics, const std::optional<std::string>& value, Step next) {
  for (auto first = topics.begin(); first != topics.end();) {
    Names part;
    while (first != topics.end() && part.size() < topics_per_change) part.insert(part.end(), *first++);
    for (const auto& [name, changed] : set_owner(clusters_.target, part, value)) {
      TopicNotes& notes = notes_.at(name);
      notes.error = changed ? "" : changed.error().text;
      if (changed) notes.step = next;
      if (!changed && mirroring::is_missing_topic(changed.error())) finish_without_copy(name);
    }
  }
}

void MirrorTask::record_ends(const Names& topics) {
  if (topics.empty()) return;
  Names done = topics;
  std::map<std::string, std::string> losses;
  MirrorAppends appends = probes_of(state(), topics);
  // The second round appends the gaps that were held back, so that the ends are the source's.
  while (!appends.empty()) {
    MirrorAppends gaps;
    for (const auto& [partition, result] : append(clusters_.target, fenced_owner(), appends)) {
      if (!result || result->outcome != Outcome::committed) {
        TopicNotes& notes = notes_.at(partition.topic);
        notes.error = obstacle_of(partition, result);
        if (!result && is_gone(result.error())) notes.step = Step::look;
        done.erase(partition.topic);
        continue;
      }
      TopicState& topic = state().topics.at(partition.topic);
      auto& checkpoint = topic.partitions[static_cast<std::size_t>(partition.index)];
      if (topic.phase == Phase::promoting && checkpoint.point && result->log_end < checkpoint.point->end) {
        losses[partition.topic] =
            fmt::format("offsets {} to {} of {}", result->log_end, checkpoint.point->end - 1, partition.text());
        done.erase(partition.topic);
        continue;
      }
      // After a crash, the stored end of the source may be too old to say what is missing.
      if (checkpoint.source_end < result->log_end) checkpoint.source_end = no_offset;
      auto& point = checkpoint.point;
      if (point && point->end == result->log_end && point->position > point->end) {
        gaps[partition] = {appends.at(partition).topic_id, mirror::last_gap_batches(point->end, point->position)};
      } else {
        point = CopyPoint{result->log_end, result->log_end, no_epoch};
      }
    }
    appends = std::move(gaps);
  }
  for (const auto& [name, loss] : losses) take_back_promotion(name, loss);
  CopiedRanges promoted, failed_over;
  for (const std::string& name : done) {
    notes_.at(name) = {.step = Step::release};
    const auto& partitions = state().topics.at(name).partitions;
    CopiedRanges& ranges = state().topics.at(name).phase == Phase::promoting ? promoted : failed_over;
    for (std::size_t i = 0; i < partitions.size(); ++i)
      ranges[{name, static_cast<std::int32_t>(i)}] = {0, partitions[i].point->end};
  }
  if (groups_ && !promoted.empty()) groups_->catch_up(promoted);
  if (groups_ && !failed_over.empty()) groups_->limit_to(failed_over);
  if (!done.empty()) store_.save_soon();
}

// No producer has written to the topic yet, so the copy can go on.
void MirrorTask::take_back_promotion(const std::string& name, const std::string& loss) {
  TopicState& topic = state().topics.at(name);
  if (state().phase == Phase::failed_over) {
    topic.phase = Phase::failing_over;
    return store_.save_soon();
  }
  const auto changed = set_owner(clusters_.target, {name}, owner()).at(name);
  notes_.at(name).step = Step::look;
  notes_.at(name).error = changed ? "" : changed.error().text;
  if (!changed) return;
  topic.phase = state().phase = Phase::mirroring;
  refuse_promotion(
      fmt::format("During the promotion, the target has lost {}, which will be copied again. Repeat the promotion; "
                  "other topics may be "
                  "promoted already",
                  loss));
}

void MirrorTask::confirm_release(const Names& topics) {
  if (topics.empty()) return;
  Names done = topics;
  for (const auto& [partition, result] : append(clusters_.target, fenced_owner(), probes_of(state(), topics))) {
    if (result ? result->outcome != Outcome::committed : is_gone(result.error())) continue;
    notes_.at(partition.topic).error = obstacle_of(partition, result);
    done.erase(partition.topic);
  }
  for (const std::string& name : done) finish(name);
}

void MirrorTask::finish_without_copy(const std::string& name) {
  for (mirror::Checkpoint& partition : state().topics.at(name).partitions) partition.point = CopyPoint{0, 0, no_epoch};
  finish(name);
  notes_.at(name).is_copy_gone = true;
}

void MirrorTask::finish(const std::string& name) {
  TopicState& topic = state().topics.at(name);
  topic.phase = topic.phase == Phase::promoting ? Phase::promoted : Phase::failed_over;
  notes_.at(name).error.clear();
  context_.log().info("Topic {} is {}", name, topic.phase == Phase::promoted ? "promoted" : "failed over");
  store_.save_soon();
}

}  // namespace highwater::connect::offset_mirror
