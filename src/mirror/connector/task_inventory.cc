// Copies all that is not a record, and takes the inventory.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "mirror/connector/acl_copier.h"
#include "mirror/connector/group_settings.h"
#include "mirror/connector/task.h"
#include "mirror/machine/source_topic.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirror::Progress;
using mirroring::ItemKind;
using mirroring::Items;
using mirroring::ItemState;

// The offsets of a group that does not move on the source would expire on the target.
constexpr Duration group_comparison_interval = Duration::from_seconds(600);
constexpr Duration idle_schema_interval = Duration::from_seconds(60);
constexpr Duration cut_measure_interval = Duration::from_seconds(1);
// A cut that waits for longer is shown.
constexpr Duration usual_cut_time = Duration::from_seconds(30);

TaskResult<bool> in_one_step(const TaskResult<>& outcome) {
  HW_TRY(outcome);
  return true;
}

// Nothing more can be copied of it, so no offset waits for it.
bool is_deleted_on_source(const Progress& partition) {
  return partition.fault && partition.fault->kind == mirror::Fault::Kind::deleted;
}

// The application has since consumed and purged records that were never copied. Their output lies beyond this cut.
bool is_before_purge(const std::string& group, const mirroring::GroupOffsets& offsets,
                     const mirror::TopicProgress& progress, const Items& groups) {
  for (auto topic = progress.lower_bound(group); topic != progress.end() && topic->first.starts_with(group); ++topic) {
    const std::string& name = topic->first;
    if (!mirror::is_purged_by(name, group)) continue;
    // The name of another group may begin the application's.
    const bool is_anothers = std::ranges::any_of(mirror::purging_groups(name), [&](const std::string& other) {
      return other != group && groups.contains(other) && groups.at(other).topics.contains(name);
    });
    for (std::size_t i = 0; i < topic->second.size(); ++i) {
      const auto own = offsets.find({name, static_cast<std::int32_t>(i)});
      if (own == offsets.end() && (is_anothers || offsets.empty())) continue;
      if ((own == offsets.end() ? 0 : own->second.offset) < topic->second[i].purged_below) return true;
    }
  }
  return false;
}

}  // namespace

mirroring::TopicScope MirrorTask::topic_scope() const {
  mirroring::TopicScope scope;
  for (const auto& [name, topic] : store_.state().topics) {
    Names& names = topic.phase == Phase::mirroring && options_.topics.matches(name) ? scope.mirrored : scope.ended;
    names.insert(names.end(), name);
    if (topic.is_continued) scope.continued.insert(name);
  }
  return scope;
}

void MirrorTask::copy_objects() {
  constexpr std::string_view offset_interval = "sync.group.offsets.interval.seconds";
  constexpr std::string_view setting_interval = "sync.topic.configs.interval.seconds";
  run(listing_job_, setting_interval, [this] { return in_one_step(list_source_topics()); });
  // Before the schemas, which then release the records up to the cut.
  if (groups_ && admitted_.empty() && !(promotion_ && promotion_->stage >= Promotion::Stage::read_connectors)) {
    run(group_job_, offset_interval, [this] { return read_groups(); });
    if (source_topics_) run(connector_job_, offset_interval, [this] { return read_connectors(); });
    advance_cuts();
    if (groups_->has_read())
      run(group_setting_job_, setting_interval, [this] { return in_one_step(sync_group_settings()); });
  }
  if (schemas_ && has_ended_import_) {
    run(schema_job_, "sync.schemas.interval.seconds", [this] { return sync_schemas(); });
    if (schemas_->plan() && schema_job_.error.empty())
      run(schema_setting_job_, setting_interval, [this]() -> TaskResult<bool> {
        HW_ASSIGN(const bool is_done, schemas_->sync_settings(topic_scope(), inventory_.inventory()));
        if (is_done) schemas_->start_over();
        return is_done;
      });
  }
  if (config_.flag("sync.topic.configs.enabled"))
    run(setting_job_, setting_interval, [this] { return sync_settings(); });
  if (admitted_.empty()) run(acl_job_, "sync.topic.acls.interval.seconds", [this] { return sync_acls(); });
}

TaskResult<> MirrorTask::list_source_topics() {
  const auto metadata = clusters_.source.describe_all_topics();
  if (!metadata) return mirroring::cluster_error(mirroring::Side::source, metadata.error());
  source_topics_.emplace();
  excluded_topics_.clear();
  source_partitions_.clear();
  for (const auto& [name, topic] : metadata->topics) {
    if (topic ? topic->is_internal : mirroring::is_missing_topic(topic.error())) continue;
    source_topics_->insert(name);
    if (options_.topics.matches(name)) source_partitions_[name] = topic ? topic->partitions.size() : 1;
    if (options_.topics.excludes(name)) excluded_topics_.insert(name);
  }
  return {};
}

// -- Groups and connectors --

mirror::TopicProgress MirrorTask::current_progress() {
  mirror::TopicProgress progress;
  copier_->with([&](mirror::Copier& copier) { progress = copier.progress(); });
  return progress;
}

kafka::Offsets MirrorTask::known_source_ends() {
  kafka::Offsets ends;
  for (const auto& [name, partitions] : current_progress())
    for (std::size_t i = 0; i < partitions.size(); ++i)
      if (partitions[i].state == Progress::State::copying)
        ends[{name, static_cast<std::int32_t>(i)}] = partitions[i].source_end;
  return ends;
}

TaskResult<bool> MirrorTask::read_groups() {
  HW_ASSIGN(auto differing, groups_->read(topic_scope(), known_source_ends()));
  if (!differing) return false;
  const Instant now = io::read_monotonic();
  const Items& known = items_of(inventory_.inventory(), ItemKind::group);
  if (std::ranges::any_of(*differing, [&](const auto& entry) { return !known.contains(entry.first); }))
    group_setting_job_.due_at = {};
  cuts_.add({.groups = std::move(*differing)}, now);
  if (now >= groups_compared_at_ + group_comparison_interval) {
    groups_compared_at_ = now;
    groups_->start_over();
  }
  return true;
}

TaskResult<bool> MirrorTask::read_connectors() {
  HW_ASSIGN(auto differing, connectors_->read(*source_topics_, topic_scope()));
  if (differing) cuts_.add({.connectors = std::move(*differing)}, io::read_monotonic());
  return differing.has_value();
}

// With the topics and partitions that the source has, and that the next discovery will add.
kafka::Offsets MirrorTask::copied_positions(const mirror::TopicProgress& progress) const {
  const MirrorState& mirror = store_.state();
  std::map<std::string, std::size_t> counts = source_partitions_;
  for (const auto& [name, topic] : mirror.topics) {
    counts[name] = std::max(counts[name], topic.partitions.size());
    if (topic.phase != Phase::mirroring || !options_.topics.matches(name)) counts.erase(name);
  }
  kafka::Offsets positions;
  for (const auto& [name, count] : counts) {
    if (refused_.contains(name)) continue;
    const auto copied = progress.find(name);
    for (std::size_t i = 0; i < count; ++i) {
      const Progress* partition = copied != progress.end() && i < copied->second.size() ? &copied->second[i] : nullptr;
      if (partition != nullptr && is_deleted_on_source(*partition)) continue;
      positions[{name, static_cast<std::int32_t>(i)}] =
          partition != nullptr && partition->point ? partition->point->position : -1;
    }
  }
  return positions;
}

TaskResult<> MirrorTask::measure_cuts() {
  HW_TRY(list_source_topics());
  const mirror::TopicProgress progress = confirmed_progress();
  mirroring::Cuts::Ends ends;
  for (const auto& entry : copied_positions(progress)) {
    const auto index = static_cast<std::size_t>(entry.first.index);
    const auto topic = progress.find(entry.first.topic);
    std::optional<std::int64_t>& end = ends[entry.first];
    if (topic == progress.end() || index >= topic->second.size()) continue;
    const Progress& partition = topic->second[index];
    if (partition.state == Progress::State::copying || partition.state == Progress::State::paused)
      end = partition.source_end;
  }
  cuts_.measure(ends);
  return {};
}

void MirrorTask::advance_cuts() {
  if (cuts_.is_unmeasured() || (cuts_.lacks_ends() && !is_cut_stopped_ && io::read_monotonic() >= measure_at_)) {
    // Without the ends the cut waits, and the discovery tells why the source does not answer.
    static_cast<void>(measure_cuts());
    measure_at_ = io::read_monotonic() + cut_measure_interval;
  }
  cut_obstacle_.clear();
  is_cut_stopped_ = is_cut_overdue_ = false;
  if (cuts_.empty() && !groups_->has_offers()) return;
  const mirror::TopicProgress progress = current_progress();
  const kafka::Offsets positions = copied_positions(progress);
  mirroring::Positions reached = cuts_.take_reached(positions);
  if (const auto obstacle = cuts_.obstacle()) {
    const auto topic = progress.find(obstacle->partition.topic);
    const auto index = static_cast<std::size_t>(obstacle->partition.index);
    is_cut_stopped_ = topic != progress.end() && index < topic->second.size() && topic->second[index].fault;
    is_cut_overdue_ = is_cut_stopped_ || io::read_monotonic() > obstacle->since + usual_cut_time;
    cut_obstacle_ =
        fmt::format("{}-{}{}", obstacle->partition.topic, index, is_cut_stopped_ ? ", whose copying has stopped" : "");
  }
  std::erase_if(reached.groups, [&](const auto& group) {
    return is_before_purge(group.first, group.second, progress, items_of(inventory_.inventory(), ItemKind::group));
  });
  groups_->offer(std::move(reached.groups));
  if (groups_->has_offers()) {
    CopiedRanges ranges = ranges_of(progress);
    std::erase_if(ranges, [&](const auto& entry) { return !positions.contains(entry.first); });
    groups_->commit(ranges);
    has_more_work_ |= groups_->has_offers();
  }
  if (reached.connectors.empty()) return;
  const mirroring::TopicScope scope = topic_scope();
  const TaskResult<> committed = connectors_->commit(reached.connectors, scope, scope.mirrored);
  connector_commit_error_ = committed ? "" : committed.error().text;
}

CopiedRanges MirrorTask::ranges_of(const mirror::TopicProgress& progress) {
  CopiedRanges ranges;
  for (const auto& [name, partitions] : progress)
    for (std::size_t i = 0; i < partitions.size(); ++i)
      if (const Progress& partition = partitions[i]; partition.point && (partition.state == Progress::State::copying ||
                                                                         partition.state == Progress::State::paused))
        ranges[{name, static_cast<std::int32_t>(i)}] = {partition.log_start, partition.point->end};
  return ranges;
}

TaskResult<> MirrorTask::sync_group_settings() {
  HW_ASSIGN(group_setting_items_,
            offset_mirror::sync_group_settings(clusters_, mirroring::NameFilter(config_, "groups"), *groups_,
                                               topic_scope(), inventory_.inventory()));
  return {};
}

// -- Schemas and ACLs --

void MirrorTask::end_earlier_import() {
  run(schema_job_, "sync.schemas.interval.seconds", [this]() -> TaskResult<bool> {
    HW_TRY(schemas_->end_earlier_import(store_));
    has_ended_import_ = true;
    return true;
  });
  if (has_ended_import_) schema_job_.due_at = {};
}

// A record is written after its schema is registered, so the schemas that exist now cover the ends seen so far.
TaskResult<bool> MirrorTask::sync_schemas() {
  bool has_records = false;
  copier_->with([&](mirror::Copier& copier) {
    has_records = copier.awaits_release();
    copier.mark();
  });
  const Instant now = io::read_monotonic();
  const Duration idle_interval =
      std::min(idle_schema_interval, Duration::from_seconds(config_.integer("sync.topic.configs.interval.seconds")));
  if (!has_records && schemas_->plan() && now < schemas_synced_at_ + idle_interval && schema_job_.error.empty())
    return true;
  HW_ASSIGN(const bool is_done, schemas_->sync(store_, topic_scope(), inventory_.inventory()));
  if (!is_done) return false;
  schemas_synced_at_ = now;
  copier_->with([this](mirror::Copier& copier) { copier.release(schemas_->plan()->held); });
  return true;
}

std::string MirrorTask::schema_trouble() const {
  if (!schemas_ || !schema_job_.error.empty() || !schemas_->plan()) return schema_job_.error;
  const mirroring::SchemaPlan& plan = *schemas_->plan();
  if (plan.held.empty() || !config_.flag("sync.schemas.before.records")) return "";
  return fmt::format("The records of {}{} are waiting for schemas. {}", *plan.held.begin(),
                     plan.held.size() > 1 ? fmt::format(" and {} more topics", plan.held.size() - 1) : "",
                     plan.hold_reason);
}

TaskResult<bool> MirrorTask::sync_acls() {
  const mirroring::NameFilter groups(config_, "groups");
  if (!config_.flag("sync.topic.acls.enabled")) {
    HW_ASSIGN(acl_items_, list_uncopied_acls(clusters_.source, topic_scope(), options_.topics, groups));
    return true;
  }
  std::optional<std::vector<mirroring::RefusedAcl>> refused;
  TaskResult<std::optional<Items>> items =
      offset_mirror::sync_acls(clusters_, topic_scope(), options_.topics, groups,
                               items_of(inventory_.inventory(), ItemKind::acl), store_, refused);
  if (refused) hold_for_acls(*refused);
  HW_TRY(items);
  if (!*items) return false;
  acl_items_ = std::move(*items);
  return true;
}

// Also a missing permission can open a topic, where allow.everyone.if.no.acl.found is set.
void MirrorTask::hold_for_acls(const std::vector<mirroring::RefusedAcl>& refused) {
  if (!refused.empty()) read_progress();
  const mirroring::TopicScope scope = topic_scope();
  for (const std::string& name : scope.mirrored) {
    const auto lacking = std::ranges::find_if(refused, [&name](const mirroring::RefusedAcl& one) {
      return one.acl.resource == kafka::Acl::Resource::topic && mirroring::acl_covers(one.acl, name);
    });
    TopicNotes& notes = notes_.at(name);
    notes.has_acls = lacking == refused.end();
    notes.acl_refusal = notes.has_acls ? ""
                                       : fmt::format("Topic {} waits for the ACL {}. {}", name,
                                                     mirroring::acl_name(lacking->acl), lacking->error.text);
    has_more_work_ |= notes.has_acls && !notes.is_in_copier;
    if (awaits_acls(name) && std::exchange(notes.is_in_copier, false))
      copier_->with([&name](mirror::Copier& copier) { copier.remove_topic(name); });
  }
}

bool MirrorTask::awaits_acls(const std::string& topic) const {
  return !notes_.at(topic).has_acls && config_.flag("sync.topic.acls.enabled") && !is_paused(topic);
}

std::string MirrorTask::acl_trouble() const {
  if (acl_job_.error.empty()) return "";
  for (const std::string& name : topics_in(Phase::mirroring)) {
    if (!awaits_acls(name)) continue;
    const std::string& refusal = notes_.at(name).acl_refusal;
    return refusal.empty() ? fmt::format("Topic {} waits for its ACLs. {}", name, acl_job_.error) : refusal;
  }
  return "";
}

// -- The inventory --

mirroring::Evidence MirrorTask::topic_evidence() const {
  using Stage = mirroring::TopicEvidence::Stage;
  mirroring::Evidence evidence{.knows_refusals = has_discovered_,
                               .knows_exclusions = source_topics_.has_value(),
                               .follows_settings = config_.flag("sync.topic.configs.enabled")};
  for (const std::string& name : excluded_topics_) evidence.topics[name].stage = Stage::excluded;
  for (const auto& entry : admitted_) evidence.topics[entry.first].stage = Stage::admitted;
  for (const auto& [name, reason] : refused_) evidence.topics[name] = {Stage::refused, reason};
  for (const auto& [name, topic] : store_.state().topics) {
    if (refused_.contains(name)) continue;
    const TopicNotes& notes = notes_.at(name);
    mirroring::TopicEvidence& shown =
        evidence.topics[name] = {Stage::mirrored, notes.error.empty() ? notes.acl_refusal : notes.error};
    if (!options_.topics.matches(name)) shown.stage = Stage::deselected;
    if (topic.phase != Phase::mirroring) shown.stage = Stage::ended;
    for (std::size_t i = 0; i < topic.partitions.size() && shown.trouble.empty(); ++i)
      shown.trouble = mirror::describe_fault(name, static_cast<std::int32_t>(i), topic.partitions[i]);
    shown.is_copy_gone = notes.is_copy_gone;
    shown.skipped_settings = notes.skipped_settings;
    shown.different_defaults = notes.different_defaults;
    if (!notes.has_settings) shown.skipped_settings.reset();
  }
  return evidence;
}

void MirrorTask::update_inventory() {
  // Nothing is stored before the first checks have passed.
  if (!state().source_cluster_id) return;
  mirroring::Evidence evidence = topic_evidence();
  evidence.is_new = std::exchange(is_new_, false);
  const auto all_left_out = [](const char* reason) {
    return Items{{mirroring::all_items, {ItemState::left_out, reason}}};
  };
  if (groups_) {
    const std::string waiting =
        fmt::format("Its offsets cannot be written to the target until the mirror has copied {}",
                    cut_obstacle_.empty() ? "the records" : cut_obstacle_);
    const std::string overdue =
        is_cut_overdue_
            ? "Its latest offsets cannot be written to the target until the mirror has copied more of " + cut_obstacle_
            : "";
    evidence.plans[ItemKind::group] = groups_->items(waiting, overdue);
    evidence.plans[ItemKind::connector] = connectors_->items(waiting, overdue);
    evidence.plans[ItemKind::group_setting] = group_setting_items_;
  } else {
    evidence.plans[ItemKind::group] = evidence.plans[ItemKind::connector] =
        all_left_out("Not copied, because sync.group.offsets.enabled=false");
  }
  if (schemas_) {
    evidence.plans[ItemKind::subject] = schemas_->plan().transform([](const auto& plan) { return plan.subjects; });
    evidence.plans[ItemKind::schema_setting] = schemas_->setting_items();
  } else if (source_topics_) {
    evidence.plans[ItemKind::subject] = source_topics_->contains("_schemas")
                                            ? all_left_out("Not copied, because schema.registry.url is not set")
                                            : Items();
  } else if (!evidence.is_new) {
    evidence.plans[ItemKind::subject] = std::nullopt;
  }
  if (acl_items_ || config_.flag("sync.topic.acls.enabled") || !evidence.is_new)
    evidence.plans[ItemKind::acl] = acl_items_;
  if (inventory_.update(mirroring::take_inventory(std::move(evidence), inventory_.inventory()))) store_.save_soon();
}

bool MirrorTask::has_looked_at_all() const {
  if (store_.state().phase != Phase::mirroring || (options_.wanted == Wanted::pause && options_.wanted_topics.empty()))
    return true;
  const auto has_run = [](const Job& job) { return job.due_at != Instant(); };
  const bool has_schemas = !schemas_ || !schema_job_.error.empty() || has_run(schema_setting_job_);
  const bool has_groups = !groups_ || !group_job_.error.empty() ||
                          (groups_->has_read() && has_run(group_setting_job_) && has_run(connector_job_));
  return has_run(acl_job_) && (!listing_job_.error.empty() || (source_topics_ && has_groups)) && has_schemas;
}

}  // namespace highwater::connect::offset_mirror
