// Finds the topics to mirror, creates their copies and keeps their settings current.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/mirror.h"
#include "mirror/connector/task.h"
#include "mirror/connector/topic_requests.h"
#include "mirror/inventory/acl_plan.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirroring::cluster_error;
using mirroring::FoundTopics;
using mirroring::Side;

constexpr Duration creation_time = Duration::from_seconds(1);
constexpr std::size_t settings_per_step = 200;
constexpr std::size_t refusals_shown = 10;
constexpr int lookups_max = 100;

Uuid uuid_of(const std::string& text) { return Uuid::from_text(text).value_or(Uuid()); }

bool is_plain_name(std::string_view pattern) {
  return pattern.find_first_of("*+?|()[]{}^$\\") == std::string_view::npos;
}

// The source's cluster id, if the value of highwater.mirror is one of the mirror with that name.
std::optional<std::string> source_named_by(std::string_view value, const std::string& mirror) {
  constexpr std::string_view fenced = " (stopped)";
  if (value.ends_with(fenced)) value.remove_suffix(fenced.size());
  const std::size_t space = value.rfind(' ');
  if (space == std::string_view::npos || value.substr(0, space) != mirror) return std::nullopt;
  return std::string(value.substr(space + 1));
}

TaskResult<> nothing_written(const std::vector<std::string>& refusals) {
  std::string text;
  for (std::size_t i = 0; i < std::min(refusals.size(), refusals_shown); ++i) text += refusals[i] + ". ";
  if (refusals.size() > refusals_shown)
    text += fmt::format("{} more topics are refused. ", refusals.size() - refusals_shown);
  return fatal(text + "Nothing was written");
}

// `listed` has each as a key of the state, or by its name in an inventory.
TaskResult<> adopt_acls(kafka::Admin& target, const std::string& listed, MirrorState& state) {
  const Json entries = Json::parse(listed).value_or(Json());
  std::set<std::string> wanted;
  for (const Json& entry : entries.items()) wanted.insert(entry.is_string() ? entry.text() : entry.dump());
  if (wanted.empty()) return {};
  const auto acls = target.list_acls();
  if (!acls && acls.error().code == api::wire_code(api::ErrorCode::security_disabled)) return {};
  if (!acls) return cluster_error(Side::target, acls.error());
  for (const kafka::Acl& acl : *acls)
    if (wanted.contains(acl_key(acl)) || wanted.contains(mirroring::acl_name(acl)))
      state.acls.emplace(acl_key(acl), acl);
  return {};
}

bool has_diverged(const TopicState& topic) {
  return std::ranges::any_of(topic.partitions, [](const mirror::Checkpoint& one) {
    return one.fault && one.fault->kind == mirror::Fault::Kind::truncated;
  });
}

}  // namespace

// Topics whose state was never stored, or was deleted. Without the source, so that a failover includes them.
TaskResult<> MirrorTask::find_own_topics() {
  if (const std::string& request = config_.text("mirror.restart"); !request.empty() && request != state().restarted)
    HW_TRY(start_again());
  // A new mirror checks them like any other topic.
  if (state().source_cluster_id || options_.wanted == Wanted::failover) {
    const auto found = mirroring::find_topics(clusters_.target, [this](const std::string& name) {
      return !state().topics.contains(name) && options_.topics.matches(name);
    });
    if (!found) return cluster_error(Side::target, found.error());
    Names names;
    for (const auto& entry : *found) names.insert(entry.first);
    const kafka::SettingQuery query{{std::string(api::mirror_topic_key)}};
    for (const auto& [name, settings] : clusters_.target.describe_settings_of(kafka::Owner::topic, names, query)) {
      if (!settings && (mirroring::is_denied(settings.error()) || mirroring::is_missing_topic(settings.error())))
        continue;
      if (!settings) return cluster_error(Side::target, settings.error());
      const auto source = source_named_by(owner_of(*settings), context_.connector_name());
      if (!source || *source != state().source_cluster_id.value_or(*source)) continue;
      state().source_cluster_id = source;
      TopicState& topic = state().topics[name];
      topic.phase = owner_of(*settings) == owner() ? Phase::mirroring : Phase::failing_over;
      topic.target_id = found->at(name).id;
      topic.partitions.resize(static_cast<std::size_t>(found->at(name).partitions));
      notes_.try_emplace(name);
      store_.save_soon();
    }
  }
  if (groups_)
    copier_->with([this](mirror::Copier& copier) {
      copier.set_group_filter([filter = mirroring::NameFilter(config_, "groups")](const std::string& group) {
        return filter.matches(group);
      });
    });
  has_own_topics_ = true;
  return {};
}

// After a drill. The recorded ends, which a failback needs, stay unless every topic can be continued.
TaskResult<> MirrorTask::start_again() {
  const bool is_over = has_ended(state().phase) && options_.wanted == Wanted::mirror &&
                       std::ranges::all_of(state().topics, [](const auto& one) { return has_ended(one.second.phase); });
  if (is_over) {
    const MirrorState ended = state();
    state().phase = Phase::mirroring;
    state().topics.clear();
    TaskResult<> discovered = discover();
    if (discovered && !refused_.empty()) {
      std::vector<std::string> refusals;
      for (const auto& entry : refused_) refusals.push_back(entry.second);
      discovered = nothing_written(refusals);
    }
    if (!discovered) {
      state() = ended;
      admitted_.clear();
      return discovered;
    }
    notes_.clear();
  }
  state().restarted = config_.text("mirror.restart");
  store_.save_soon();
  return {};
}

TaskResult<> MirrorTask::check_source_cluster(std::string& id) {
  const auto cluster = find_cluster_id(clusters_.source);
  if (!cluster) return cluster_error(Side::source, cluster.error());
  id = cluster->empty() ? "-" : replace_all(*cluster, " ", "_");
  if (id == clusters_.target_id)
    return fatal(
        fmt::format("The source and the target are the same cluster ({}), which would be a loop of mirrors", id));
  if (id != state().source_cluster_id.value_or(id))
    return fatal(
        fmt::format("The source is now cluster {}, but this mirror copies cluster {}. Correct "
                    "source.cluster.bootstrap.servers, or fail the mirror over",
                    id, *state().source_cluster_id));
  return {};
}

TaskResult<> MirrorTask::discover() {
  is_source_up_ = false;
  std::string cluster_id;
  HW_TRY(check_source_cluster(cluster_id));
  const auto source = mirroring::find_topics(clusters_.source,
                                             [this](const std::string& name) { return options_.topics.matches(name); });
  if (!source) return cluster_error(Side::source, source.error());
  is_source_up_ = true;
  auto target = mirroring::find_topics(clusters_.target, [&](const std::string& name) {
    return source->contains(name) || state().topics.contains(name);
  });
  if (!target) return cluster_error(Side::target, target.error());
  HW_TRY(follow_topics(*source, *target));

  Candidates candidates{.target = std::move(*target), .owner = context_.connector_name() + " " + cluster_id};
  add_candidates(*source, candidates);
  HW_ASSIGN(auto verdicts, admit(clusters_, *copier_, candidates, options_.continue_at));
  const bool is_first = candidates.is_first;
  if (is_first) {
    HW_TRY(check_first_start(verdicts, *source));
    if (config_.flag("sync.topic.acls.enabled"))
      HW_TRY(adopt_acls(clusters_.target, config_.text("mirror.continue.acls"), state()));
    state().source_cluster_id = cluster_id;
  }
  // The consent is for the tails of today.
  if (candidates.may_set_aside) state().set_aside = config_.text("mirror.set.aside");
  if (is_first || candidates.may_set_aside) store_.save_soon();
  const auto known_refusals = std::exchange(refused_, {});
  for (auto& [name, verdict] : verdicts) {
    if (verdict) {
      verdict->is_initial = is_first;
      if (candidates.diverged.contains(name)) forget_topic(name);
      if (known_refusals.contains(name)) refused_[name] = known_refusals.at(name);  // until it is created
      admitted_.emplace(name, std::move(*verdict));
      continue;
    }
    refused_[name] = verdict.error().text;
    if (!known_refusals.contains(name)) context_.report_error(verdict.error().text);
  }
  has_discovered_ = true;
  return {};
}

void MirrorTask::add_candidates(const FoundTopics& source, Candidates& candidates) {
  if (const std::int64_t replicas = config_.integer("replication.factor"); replicas > 0)
    candidates.replicas = static_cast<std::int16_t>(replicas);
  std::erase_if(compared_, [&](const auto& entry) { return !source.contains(entry.first); });
  candidates.compared = &compared_;
  candidates.follows_settings = config_.flag("sync.topic.configs.enabled");
  candidates.is_first = !state().source_cluster_id;
  const std::string& consent = config_.text("mirror.set.aside");
  candidates.may_set_aside = !consent.empty() && consent != state().set_aside;
  for (const auto& [name, original] : source) {
    const auto known = state().topics.find(name);
    const bool is_mirrored = known != state().topics.end() && known->second.phase == Phase::mirroring;
    if (is_mirrored && candidates.may_set_aside && has_diverged(known->second) &&
        known->second.source_id == original.id)
      candidates.diverged.insert(name);
    if (known == state().topics.end() ? options_.wanted_of(name) != Wanted::failover
                                      : (is_mirrored && !known->second.source_id) || candidates.diverged.contains(name))
      candidates.source.emplace(name, original);
  }
}

// A new mirror writes nothing unless it can do all that it is asked to.
TaskResult<> MirrorTask::check_first_start(const std::map<std::string, Result<Admitted>>& verdicts,
                                           const FoundTopics& found) {
  std::vector<std::string> refusals;
  for (const auto& entry : verdicts)
    if (!entry.second) refusals.push_back(entry.second.error().text);
  // A topic or group that the user may not describe is not listed, which shows only if its name is given.
  for (const std::string& name : config_.list("topics")) {
    if (found.contains(name) || !is_plain_name(name)) continue;
    if (const auto topic = clusters_.source.describe_topic(name); !topic && mirroring::is_denied(topic.error()))
      refusals.push_back("The mirror's user on the source needs the READ permission on topic " + name);
  }
  for (const std::string& name : config_.list("groups")) {
    if (!groups_ || !is_plain_name(name)) continue;
    if (const auto offsets = mirroring::read_group_offsets(clusters_.source, name);
        !offsets && mirroring::is_denied(offsets.error()))
      refusals.push_back("The mirror's user on the source needs the DESCRIBE permission on group " + name);
  }
  if (!refusals.empty()) return nothing_written(refusals);
  if (config_.flag("sync.topic.acls.enabled")) {
    const auto acls = clusters_.source.list_acls();
    if (!acls && acls.error().code != api::wire_code(api::ErrorCode::security_disabled))
      return cluster_error(Side::source, acls.error());
    if (const auto copies = clusters_.target.list_acls(); acls && !copies)
      return cluster_error(Side::target, copies.error());
  }
  return schemas_ ? schemas_->check_access() : TaskResult<>();
}

TaskResult<> MirrorTask::follow_topics(const FoundTopics& source, const FoundTopics& target) {
  const Names topics = topics_in(Phase::mirroring);
  Names without_original, without_copy;
  for (const std::string& name : topics) {
    if (!source.contains(name) && options_.topics.matches(name)) without_original.insert(name);
    if (!target.contains(name)) without_copy.insert(name);
  }
  const auto hidden_originals = mirroring::find_hidden_topics(clusters_.source, without_original);
  if (!hidden_originals) return cluster_error(Side::source, hidden_originals.error());
  const auto hidden_copies = mirroring::find_hidden_topics(clusters_.target, without_copy);
  if (!hidden_copies) return cluster_error(Side::target, hidden_copies.error());
  for (const std::string& name : topics) {
    std::string error;
    if (hidden_copies->contains(name)) {
      error = "The mirror's user on the target needs the READ permission on topic " + name;
    } else if (hidden_originals->contains(name)) {
      error = fmt::format(
          "The mirror's user on the source needs the READ permission on topic {}. If that topic was deleted, delete "
          "its copy or fail it over",
          name);
    }
    if (std::exchange(notes_.at(name).error, error) != error && !error.empty()) context_.report_error(error);
    if (!hidden_copies->contains(name)) follow_topic(name, source, target);
  }
  return {};
}

void MirrorTask::follow_topic(const std::string& name, const FoundTopics& source, const FoundTopics& target) {
  TopicState& topic = state().topics.at(name);
  TopicNotes& notes = notes_.at(name);
  const auto original = source.find(name), copy = target.find(name);
  const bool is_missing = copy == target.end() || copy->second.id != topic.target_id;
  // Twice, because a broker may not know a new topic yet.
  if (std::exchange(notes.was_missing, is_missing) && is_missing) {
    context_.log().warn("The target topic {} was deleted. It is copied again if the source has it", name);
    return forget_topic(name);
  }
  if (is_missing || original == source.end() || !topic.source_id) return;
  const std::int32_t count = original->second.partitions;
  if (!topic.source_id->empty() && original->second.id != *topic.source_id) {
    const auto is_unused = [](const mirror::Checkpoint& one) {
      return one.point && !one.has_begun() && (!one.fault || one.fault->kind == mirror::Fault::Kind::deleted);
    };
    if (std::cmp_less(count, topic.partitions.size()) || !std::ranges::all_of(topic.partitions, is_unused)) return;
    context_.log().info("The source topic {} was recreated before any of its records were copied", name);
    return forget_topic(name);
  }
  if (std::cmp_less_equal(count, topic.partitions.size())) return;
  const auto added =
      copy->second.partitions < count ? clusters_.target.add_partitions(name, count) : kafka::Result<void>();
  notes.error = added ? "" : cluster_error(Side::target, added.error()).error().text;
  if (!added) return;
  topic.partitions.resize(static_cast<std::size_t>(count));
  notes.is_in_copier = false;
  store_.save_soon();
}

void MirrorTask::forget_topic(const std::string& name) {
  copier_->with([&](mirror::Copier& copier) { copier.remove_topic(name); });
  state().topics.erase(name);
  notes_.erase(name);
  cuts_.clear();
  if (groups_) groups_->withdraw_offers();
  if (groups_) groups_->start_over();
  store_.save_soon();
}

Result<bool> MirrorTask::advance_cut(const std::string& name, Admitted& admitted) {
  if (!admitted.tail || admitted.is_cut) return false;
  HW_ASSIGN(admitted.is_cut, cut_tail(clusters_.target, *copier_, owner(), name, *admitted.tail));
  if (!admitted.is_cut) return true;
  for (const auto& [index, range] : admitted.tail->set_aside)
    context_.log().warn(
        "Offsets {} to {} of {}-{} differed from the source, and are set aside in a file on the target's brokers",
        range.first, range.second - 1, name, index);
  if (admitted.tail->replaces_topic) {
    const auto deleted = clusters_.target.delete_topic(name);
    if (!deleted) return failure(cluster_error(Side::target, deleted.error()).error().text);
    context_.log().info(
        "The repartition topic {} is recreated on the target, because the last record that it had in common with the "
        "source has been purged there",
        name);
    admitted.exists = false;
    return false;
  }
  const auto left = rewind_groups(clusters_.target, admitted.tail->ends);
  if (!left) return failure(cluster_error(Side::target, left.error()).error().text);
  for (const std::string& group : *left)
    context_.report_error(
        fmt::format("The offsets of group {} on the target could not be lowered, because it has members or cannot be "
                    "altered. They may be beyond the end of the truncated topic {}",
                    group, name));
  return false;
}

kafka::Result<void> MirrorTask::prepare_topic(const std::string& name, const Admitted& admitted) {
  if (!admitted.exists) {
    kafka::NewTopic topic{name, admitted.source.partitions, {}, {{std::string(api::mirror_topic_key), owner()}}};
    if (const std::int64_t replicas = config_.integer("replication.factor"); replicas > 0)
      topic.replicas = static_cast<std::int16_t>(replicas);
    return settings_.create(std::move(topic), admitted.settings);
  }
  // Records that a producer has written since the check differ from the source's, which the copier finds.
  HW_TRY(set_owner(clusters_.target, {name}, owner()).at(name));
  HW_ASSIGN(const kafka::Settings current, clusters_.target.describe_settings(kafka::Owner::topic, name));
  HW_TRY(settings_.update(name, admitted.settings, current));
  HW_ASSIGN(const kafka::TopicFacts facts, clusters_.target.describe_topic(name));
  if (std::cmp_greater_equal(facts.partitions.size(), admitted.source.partitions)) return {};
  return clusters_.target.add_partitions(name, admitted.source.partitions);
}

TaskResult<> MirrorTask::create_topics() {
  const Instant deadline = io::read_monotonic() + creation_time;
  for (auto entry = admitted_.begin(); entry != admitted_.end() && io::read_monotonic() < deadline;) {
    const std::string& name = entry->first;
    const Result<bool> has_tail = advance_cut(name, entry->second);
    if (has_tail.value_or(false)) {
      ++entry;
      continue;
    }
    const auto prepared =
        !has_tail || prepared_.contains(name) ? kafka::Result<void>() : prepare_topic(name, entry->second);
    if (has_tail && prepared) {
      prepared_.insert(name);
      refused_.erase(name);
      ++entry;
      continue;
    }
    const std::string reason =
        has_tail ? cluster_error(Side::target, prepared.error()).error().text : has_tail.error().text;
    if (std::exchange(refused_[name], reason) != reason) context_.report_error(reason);
    entry = admitted_.erase(entry);
  }
  if (prepared_.empty()) return {};
  const auto described = clusters_.target.describe_topics(prepared_);
  if (!described) return cluster_error(Side::target, described.error());
  const auto copies = clusters_.target.describe_settings_of(kafka::Owner::topic, prepared_);
  for (const auto& [name, facts] : described->topics) {
    const auto entry = admitted_.find(name);
    if (entry == admitted_.end()) continue;
    Admitted& admitted = entry->second;
    // Brokers learn of it later than the controller. If it is gone, the next discovery finds that.
    const bool is_known = facts && (admitted.exists || !admitted.tail || uuid_of(facts->id) != admitted.tail->topic_id);
    const auto& copy = copies.at(name);
    const bool lacks_settings = !copy && mirroring::is_missing_topic(copy.error());
    if ((!is_known || lacks_settings) && ++admitted.lookups < lookups_max) continue;
    if (is_known) {
      TopicState& topic =
          state().topics[name] = {.source_id = admitted.source.id,
                                  .target_id = facts->id,
                                  .initial_partitions = admitted.is_initial ? admitted.source.partitions : 0,
                                  .is_continued = admitted.is_continued};
      topic.partitions.resize(static_cast<std::size_t>(admitted.source.partitions));
      const DivergedTail tail = admitted.tail.value_or(DivergedTail());
      for (const auto& [index, range] : tail.set_aside)
        topic.partitions[static_cast<std::size_t>(index)].set_aside = range;
      notes_[name] = {};
      note_skipped_settings(name, admitted.settings);
      admitted.settings.merge(admitted.defaults);
      if (copy) notes_[name].different_defaults = settings_.describe_different_defaults(admitted.settings, *copy);
      context_.log().info("Mirroring topic {} with {} partitions", name, admitted.source.partitions);
      acl_job_.due_at = {};
      store_.save_soon();
    }
    prepared_.erase(name);
    admitted_.erase(entry);
  }
  return {};
}

// Only once the source's topic id is stored: otherwise a restart could continue with another topic of that name.
void MirrorTask::hand_to_copier() {
  if (!store_.is_saved()) return;
  copier_->with([this](mirror::Copier& copier) {
    copier.set_owner(owner());
    for (const auto& [name, topic] : state().topics) {
      if (topic.phase != Phase::mirroring || !topic.source_id || awaits_acls(name) ||
          std::exchange(notes_.at(name).is_in_copier, true))
        continue;
      mirror::TopicPlan plan{name, uuid_of(*topic.source_id), uuid_of(topic.target_id), options_.start,
                             is_paused(name)};
      if (topic.is_continued) plan.start = kafka::earliest;
      if (plan.start == kafka::latest) {
        // Partitions that come later are copied whole.
        const auto initial = std::min<std::ptrdiff_t>(topic.initial_partitions, std::ssize(topic.partitions));
        copier.add_topic(plan, {topic.partitions.begin(), topic.partitions.begin() + initial});
        plan.start = kafka::earliest;
      }
      copier.add_topic(plan, topic.partitions);
    }
  });
}

TaskResult<bool> MirrorTask::sync_settings() {
  Names names;
  for (auto entry = state().topics.upper_bound(settings_done_);
       entry != state().topics.end() && names.size() < settings_per_step; ++entry)
    if (notes_.at(entry->first).is_in_copier && !is_paused(entry->first)) names.insert(entry->first);
  settings_done_ = names.size() < settings_per_step ? "" : *names.rbegin();
  if (names.empty()) return true;
  auto originals = clusters_.source.describe_settings_of(kafka::Owner::topic, names);
  const auto copies = clusters_.target.describe_settings_of(kafka::Owner::topic, names);
  // After the settings, which were read by name: those of a recreated topic could delete the copy's records.
  const auto source = clusters_.source.describe_topics(names);
  if (!source) return cluster_error(Side::source, source.error());
  std::optional<TaskError> failed;
  for (auto& [name, original] : originals) {
    TopicState& topic = state().topics.at(name);
    const auto facts = source->topics.find(name);
    const auto& copy = copies.at(name);
    const bool has_fault = std::ranges::any_of(topic.partitions, [](const auto& one) { return one.fault.has_value(); });
    if (facts == source->topics.end() || !facts->second || has_fault) continue;
    if (!topic.source_id->empty() && facts->second->id != *topic.source_id) continue;
    if (!original) failed = cluster_error(Side::source, original.error()).error();
    if (!copy && !mirroring::is_missing_topic(copy.error())) failed = cluster_error(Side::target, copy.error()).error();
    if (!original || !copy || owner_of(*copy) != owner()) continue;
    pin_defaults(*original);
    if (const auto changed = settings_.update(name, *original, *copy); !changed)
      failed = cluster_error(Side::target, changed.error()).error();
    note_skipped_settings(name, *original);
    notes_.at(name).different_defaults = settings_.describe_different_defaults(*original, *copy);
  }
  if (failed) return std::unexpected(std::move(*failed));
  return settings_done_.empty();
}

void MirrorTask::note_skipped_settings(const std::string& name, const kafka::Settings& source) {
  const auto excluded = mirroring::NameFilter::all_but(config_, "config.properties.exclude");
  auto& skipped = notes_.at(name).skipped_settings;
  skipped.clear();
  notes_.at(name).has_settings = true;
  for (const auto& [key, setting] : source) {
    if (setting.source != kafka::SettingSource::topic || key == api::mirror_topic_key) continue;
    const auto refused = settings_.refused().lower_bound(key + "=");
    if (mirroring::is_local_setting(key)) {
      skipped[key] = "It is specific to the source's brokers or storage";
    } else if (!excluded.matches(key)) {
      skipped[key] = "Excluded by config.properties.exclude";
    } else if (setting.is_sensitive || setting.is_read_only) {
      skipped[key] = "The source marks it as read-only or sensitive";
    } else if (refused != settings_.refused().end() && refused->starts_with(key + "=")) {
      skipped[key] = "The target does not accept it";
    }
  }
  for (const std::string& setting : settings_.take_newly_refused())
    context_.log().warn("The target does not accept the topic setting {}, so it is not copied", setting);
}

}  // namespace highwater::connect::offset_mirror
