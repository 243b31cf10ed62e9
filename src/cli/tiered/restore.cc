// `highwater tiered restore`: decides for each topic whether it is created, continued or rebuilt.
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ctime>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/tiered/foreign_claims.h"
#include "cli/tiered/newer_settings.h"
#include "cli/tiered/recorded_segments.h"
#include "cli/tiered/restore_steps.h"
#include "client/admin/nodes.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"

namespace highwater::tools::tiered {
namespace {

using Candidates = std::vector<const SavedTopic*>;

constexpr std::size_t named_topics_max = 10;

Result<RestoreOptions> read_options(const Command& command) {
  const Arguments& arguments = command.arguments;
  HW_ASSIGN(const CreationOptions creation, read_creation_options(arguments, default_skipped_offsets));
  RestoreOptions options{creation, arguments.text("--from-prefix").value_or(command.bucket.prefix())};
  if (options.settings.contains("remote.storage.enable"))
    return failure("A restored topic is tiered; --set cannot change remote.storage.enable.");
  options.accepts_partial_transactions = options.accepts_loss || arguments.has("--accept-partial-transactions");
  options.takes_over = arguments.has("--take-over");
  return options;
}

std::string describe_candidate(const SavedTopic& topic) {
  const std::optional<engine::SavedPartition>& saved = topic.description;
  std::string text = fmt::format("{} ({} segments", topic.id.to_text(), topic.segments);
  if (!saved.has_value()) return text + ", no settings)";
  const std::time_t seconds = std::min<std::int64_t>(saved->saved_ms / 1'000, INT32_MAX * std::int64_t{100});
  return text + fmt::format(", saved by cluster {} at {:%F %T} UTC)", saved->cluster_id, fmt::gmtime(seconds));
}

class Restore {
 public:
  Restore(const Command& command, RestoreOptions options) : command_(command), options_(std::move(options)) {}

  Result<int> run() {
    const Arguments& arguments = command_.arguments;
    names_ = arguments.values("--topic");
    for (const std::string& text : arguments.values("--topic-id")) {
      const std::optional<Uuid> id = Uuid::from_text(text);
      if (!id.has_value()) return failure(fmt::format("'{}' is not a topic id.", text));
      ids_.insert(*id);
    }
    HW_ASSIGN(live_, find_live_topics(command_.session));
    HW_ASSIGN(const FoundClaims claims, find_claims(command_.session, command_.bucket));
    if (const auto checked = check_marker(command_.bucket, claims); !checked)
      return failure(checked.error().text + ".");
    const bool lists_named = ids_.empty() && std::ranges::none_of(names_, &std::string::empty);
    HW_ASSIGN(saved_, find_saved_topics(command_.bucket, options_.prefix, lists_named ? names_ : decltype(names_)()));
    HW_ASSIGN(const std::vector<NewerSettings> newer, find_outdated_topics(claims));
    HW_TRY(choose());
    if (!rebuilt_.empty()) HW_TRY(settle_claims(claims));
    update_topics(newer);
    HW_ASSIGN(std::vector<RestoredPartitions> restored, rebuild_metadata(command_, options_, rebuilt_));
    check_name_clashes(restored);
    HW_TRY(check_namesakes(restored));
    check_lacking(restored);
    if (options_.takes_over) warn_of_partial_transactions(restored);
    HW_ASSIGN(auto created, create_topics(command_, options_, created_, live_));
    for (std::size_t i = 0; i < created.size(); ++i) {
      if (created[i]) restored.push_back(std::move(*created[i]));
      if (!created[i]) refuse(created_[i]->name, created[i].error().text);
      has_created_ = has_created_ || created[i].has_value();
    }
    if (options_.takes_over)
      for (RestoredPartitions& topic : restored) take_over(command_, options_, topic);
    // Last, because a restored broker asks for this only when it leads a tiered partition.
    if (options_.takes_over && !options_.is_dry_run && !rebuilt_.empty())
      HW_TRY(accept_copied_directories(command_.session));
    return report(restored);
  }

 private:
  void refuse(const std::string& topic, std::string_view reason) {
    const std::string cause = with_cluster_named(reason, command_.arguments);
    complain("{}\n",
             printable(fmt::format("Topic '{}' is not restored: {}{}", topic, cause, cause.ends_with('.') ? "" : ".")));
    has_failed_ = true;
  }

  // Changes live_ to what it will be, so that the segments of new partitions are recorded too.
  Result<std::vector<NewerSettings>> find_outdated_topics(const FoundClaims& claims) {
    std::vector<NewerSettings> all;
    if (options_.prefix != command_.bucket.prefix()) return all;
    for (auto& [name, live] : live_) {
      const auto saved = saved_.find(live.id);
      if (saved == saved_.end() || saved->second.name != name || live.restoring.has_value()) continue;
      if (is_selective() && std::ranges::count(names_, name) == 0 && !ids_.contains(live.id)) continue;
      HW_ASSIGN(NewerSettings newer,
                find_newer_settings(command_, saved->second, live,
                                    claims.foreign.empty() ? ForeignClaims::none : ForeignClaims::some));
      if (newer.text().empty()) {
        HW_ASSIGN(const std::string replaced, describe_replaced_settings(command_, saved->second, live));
        if (!replaced.empty())
          complain(
              "{}\n",
              printable(fmt::format(
                  "Topic '{}' previously had other settings: {}. If they were set after the backup, set them again.",
                  name, replaced)));
        continue;
      }
      if (!options_.takes_over) {
        complain("{}\n",
                 printable(fmt::format("The bucket has newer settings of topic '{}' than the cluster has: {}. To apply "
                                       "them, add --take-over, which declares that no other cluster uses the bucket.",
                                       name, newer.text())));
        has_failed_ = has_failed_ || newer.costs_records();
        continue;
      }
      if (!options_.is_dry_run) {
        live.is_tiered = true;
        live.partitions = newer.partitions.value_or(live.partitions);
      }
      all.push_back(std::move(newer));
    }
    has_newer_settings_ = !all.empty();
    return all;
  }

  void update_topics(const std::vector<NewerSettings>& all) {
    for (const NewerSettings& newer : all) {
      complain("{}\n", printable(fmt::format(
                           "Topic '{}' gets the settings from the bucket, which are newer than the cluster's: {}.",
                           newer.topic, newer.text())));
      const Result<void> applied = options_.is_dry_run ? Result<void>() : apply_newer_settings(command_, newer);
      if (applied) continue;
      complain("{}\n", printable(fmt::format("Not all settings were applied: {}", applied.error().text)));
      has_failed_ = true;
    }
  }

  // The claims that the metadata has lost look like those of a copy of the cluster that is not running.
  Result<void> settle_claims(const FoundClaims& claims) {
    if (claims.foreign.empty() && claims.runs_on_copies && !options_.takes_over) {
      complain(
          "The brokers delete no remote objects, because they run on copied or restored log directories. If the "
          "original cluster does not need the store, run the command again with --take-over.\n");
      has_failed_ = true;
    }
    if (claims.foreign.empty()) return {};
    if (options_.takes_over) return options_.is_dry_run ? Result<void>() : remove_foreign_claims(command_, claims);
    complain("{}\n", printable(fmt::format(
                         "The brokers delete no remote objects, because another cluster may be using the store: the "
                         "object {}, which a cluster wrote to mark the store as in use, is not in this cluster's "
                         "metadata. If no other cluster (such as a clone of this one, or the original of a restored "
                         "cluster) needs the store, run the command again with --take-over.",
                         command_.bucket.store().name_of(claims.foreign.front()))));
    has_failed_ = true;
    return {};
  }

  // The topics of the store that may be meant, by name.
  Result<std::map<std::string, Candidates>> find_candidates() {
    const std::optional<std::string> cluster = command_.arguments.text("--from-cluster");
    const auto is_of_cluster = [&cluster](const SavedTopic& topic) {
      return !cluster.has_value() || (topic.description.has_value() && topic.description->cluster_id == *cluster);
    };
    std::map<std::string, Candidates> candidates;
    for (const Uuid& id : ids_) {
      if (!saved_.contains(id) || saved_.at(id).name.empty())
        return failure(fmt::format("{} has no topic with the id {}.", place(), id.to_text()));
      if (!is_of_cluster(saved_.at(id)))
        return failure(fmt::format("The topic {} was not saved by the cluster '{}'.", id.to_text(), *cluster));
      candidates[saved_.at(id).name].push_back(&saved_.at(id));
    }
    const std::map<std::string, Candidates> by_id = candidates;
    for (const auto& [id, topic] : saved_) {
      if (topic.name.empty() && !is_selective() && !options_.accepts_loss) refuse(id.to_text(), topic.damage);
      if (topic.name.empty() || topic.is_taken_over || by_id.contains(topic.name) || !is_of_cluster(topic)) continue;
      if (!is_selective() || std::ranges::count(names_, topic.name) > 0) candidates[topic.name].push_back(&topic);
    }
    return candidates;
  }

  // Other clusters may share the prefix, so one that has tiered topics gets further ones only on request.
  Result<void> choose() {
    HW_ASSIGN(auto candidates, find_candidates());
    const auto is_in_use = [](const auto& entry) { return entry.second.is_tiered && !entry.second.restoring; };
    const bool creates = is_selective() || command_.arguments.has("--all") || std::ranges::none_of(live_, is_in_use);
    for (const std::string& name : names_)
      if (!candidates.contains(name) && !(live_.contains(name) && live_.at(name).is_tiered))
        return failure(fmt::format("Neither the cluster nor {} has a tiered topic '{}'{}.", place(), name, hint()));
    for (const auto& [name, live] : live_) {
      if (is_selective() && !candidates.contains(name) && std::ranges::count(names_, name) == 0) continue;
      Candidates others = std::move(candidates[name]);
      candidates.erase(name);
      std::erase_if(others, [&live](const SavedTopic* topic) { return topic->id == live.id; });
      choose_for_live(name, live, creates ? others : Candidates());
    }
    for (const auto& [name, topics] : candidates) {
      if (creates) choose_original(name, topics);
      if (!creates) lacking_.insert(lacking_.end(), topics.begin(), topics.end());
    }
    if (!created_.empty() || !rebuilt_.empty() || has_failed_ || has_newer_settings_) return {};
    return failure(fmt::format("{} has no topic to restore{}.", place(), hint()));
  }

  // Which option may be the reason that nothing was found.
  std::string hint() const {
    std::string text;
    if (const auto cluster = command_.arguments.text("--from-cluster"))
      text = fmt::format(" from the cluster '{}'", *cluster);
    if (!options_.prefix.empty() && !options_.prefix.ends_with('/')) text += "; the prefix may need a trailing slash";
    return text;
  }

  void choose_for_live(const std::string& name, const LiveTopic& live, const Candidates& others) {
    if (live.restoring.has_value()) {
      const auto original = saved_.find(live.restoring->original);
      if (original != saved_.end() && original->second.name == name) return created_.push_back(&original->second);
      return refuse(name,
                    fmt::format("its restore was interrupted, and {} does not have the original topic with the id {}",
                                place(), live.restoring->original.to_text()));
    }
    if (live.is_tiered) rebuilt_.emplace(name, live);
    if (others.empty()) return;
    if (live.is_tiered) {
      clashes_.emplace(live.id, others);
    } else {
      refuse_clash(*others.front());
    }
  }

  void refuse_clash(const SavedTopic& original) {
    refused_.insert(original.id);
    refuse(original.name, fmt::format("the cluster has another topic of that name. To restore {}, first delete the "
                                      "topic that the cluster has now",
                                      describe_candidate(original)));
  }

  static bool has_recorded(const RestoredPartitions& topic) {
    return std::ranges::any_of(topic.partitions, [](const RestoredPartition& one) { return one.segments > 0; });
  }

  // Only a topic without originals can have come from a backup.
  void warn_of_partial_transactions(const std::vector<RestoredPartitions>& rebuilt) const {
    if (std::ranges::none_of(rebuilt, [](const RestoredPartitions& topic) { return topic.originals.empty(); })) return;
    std::vector<std::string> names;
    std::size_t untiered = 0;
    for (const auto& [name, live] : live_)
      if (!live.is_tiered && !name.starts_with("__") && ++untiered <= named_topics_max) names.push_back(name);
    const std::string behind =
        fmt::format(" These topics are not tiered, so their records after the backup were not restored: {}{}.",
                    fmt::join(names, ", "), names.size() < untiered ? " and others" : "");
    complain(
        "If the cluster was restored from a backup, a transaction that ended after the backup may be restored in only "
        "some of the partitions that it wrote to.{}\n",
        names.empty() ? "" : printable(behind));
  }

  // A tiered topic that has nothing to rebuild may have been created by a client that came before the restore.
  void check_name_clashes(const std::vector<RestoredPartitions>& rebuilt) {
    for (const RestoredPartitions& topic : rebuilt) {
      const auto clash = clashes_.find(topic.topic_id);
      if (clash == clashes_.end()) continue;
      const bool has_history = std::ranges::any_of(topic.partitions, [](const auto& one) { return one.end > 0; });
      for (const SavedTopic* other : clash->second) {
        const bool may_be_meant = !has_history || (other->description.has_value() && topic.originals.empty());
        const bool is_hidden =
            ids_.contains(other->id) || (may_be_meant && other->segments > 0 && !has_recorded(topic));
        if (is_hidden && !topic.originals.contains({options_.prefix, other->id})) refuse_clash(*other);
      }
    }
  }

  // A topic that this cluster has saved but never recorded is from after its backup. A deleted one has no settings.
  Result<void> check_namesakes(const std::vector<RestoredPartitions>& rebuilt) {
    std::set<Uuid> known = refused_;
    for (const RestoredPartitions& topic : rebuilt)
      for (const auto& entry : topic.originals) known.insert(entry.first.second);
    Candidates others;
    for (const auto& [id, topic] : saved_) {
      const auto live = live_.find(topic.name);
      if (live == live_.end() || live->second.id == id || live->second.restoring.has_value()) continue;
      if (is_selective() && std::ranges::count(names_, topic.name) == 0) continue;
      if (topic.description.has_value() && topic.segments > 0 && !topic.is_taken_over && !known.contains(id))
        others.push_back(&topic);
    }
    if (others.empty() || options_.prefix != command_.bucket.prefix()) return {};
    Session& session = command_.session;
    HW_ASSIGN(const auto cluster, as_result(session.call("describeCluster", admin::describe_cluster(session.admin()))));
    std::erase_if(others, [&cluster](const SavedTopic* topic) { return topic->description->cluster_id != cluster.id; });
    if (others.empty()) return {};
    RecordedSegments recorded(session);
    for (const SavedTopic* topic : others) recorded.track({topic->id, 0});
    HW_TRY(recorded.catch_up());
    for (const SavedTopic* topic : others)
      if (recorded.at({topic->id, 0}).ever_recorded.empty())
        refuse(topic->name, fmt::format("the store has another topic of that name, which is not in the cluster's "
                                        "metadata: {}. To restore that topic, delete the cluster's topic and add "
                                        "--all, or use `highwater topic restore` with --topic-id and --to",
                                        describe_candidate(*topic)));
    return {};
  }

  // They are what the command was run for, unless it has rebuilt something or they belong to an unrelated cluster.
  void check_lacking(const std::vector<RestoredPartitions>& rebuilt) {
    if (lacking_.empty()) return;
    const auto cluster_of = [](const SavedTopic& topic) {
      return topic.description.has_value() ? topic.description->cluster_id : "";
    };
    std::set<std::string> sources;
    for (const RestoredPartitions& topic : rebuilt)
      for (const auto& entry : topic.originals)
        if (const auto original = saved_.find(entry.first.second); original != saved_.end())
          sources.insert(cluster_of(original->second));
    std::vector<std::string> names;
    bool are_meant = !options_.takes_over;
    for (const SavedTopic* topic : lacking_) {
      if (names.size() < named_topics_max) names.push_back(topic->name);
      are_meant = are_meant || sources.contains(cluster_of(*topic));
    }
    complain("{}\n",
             printable(fmt::format(
                 "The store has {} topics that this cluster lacks: {}{}. To create them, add --topic or --all.",
                 lacking_.size(), fmt::join(names, ", "), names.size() < lacking_.size() ? " and others" : "")));
    has_failed_ = has_failed_ || (are_meant && std::ranges::none_of(rebuilt, has_recorded));
  }

  // Brokers remove the settings of a deleted topic at once, and its segments in the course of time.
  void choose_original(const std::string& name, const Candidates& all) {
    Candidates described = all;
    std::erase_if(described, [](const SavedTopic* topic) { return !topic->description.has_value(); });
    const Candidates& topics = described.size() == 1 && !ids_.contains(described.front()->id) ? described : all;
    std::vector<std::string> texts;
    for (const SavedTopic* topic : all) texts.push_back(describe_candidate(*topic));
    if (topics.size() > 1)
      return refuse(name, fmt::format("the store has several topics of that name: {}. Choose one with --topic-id or "
                                      "--from-cluster",
                                      fmt::join(texts, ", ")));
    if (all.size() > 1)
      complain(
          "{}\n",
          printable(fmt::format(
              "The store has several topics named '{}': {}. The one whose settings are saved in the store is restored.",
              name, fmt::join(texts, ", "))));
    created_.push_back(topics.front());
  }

  int report(std::vector<RestoredPartitions>& restored) {
    using Row = nlohmann::ordered_json;
    std::vector<Row> rows;
    std::string lines;
    for (RestoredPartitions& topic : restored)
      for (RestoredPartition& partition : topic.partitions) {
        for (std::string& note : partition.notes) note = with_cluster_named(note, command_.arguments);
        const bool is_empty = partition.start >= partition.end;
        Row& row = rows.emplace_back(Row{{"topic", partition.name.topic},
                                         {"partition", partition.name.index},
                                         {"result", partition.result},
                                         {"first_offset", is_empty ? Row() : Row(partition.start)},
                                         {"last_offset", is_empty ? Row() : Row(partition.end - 1)},
                                         {"segments", partition.segments}});
        has_failed_ = has_failed_ || partition.is_incomplete;
        if (command_.output == Output::json) row["notes"] = partition.notes;
        if (command_.output == Output::json) row["plan"] = partition.plan;
        if (options_.is_dry_run)
          for (const std::string& line : partition.plan) lines += printable(partition.name.text() + ": " + line) + '\n';
        for (const std::string& note : partition.notes) lines += printable(partition.name.text() + ": " + note) + '\n';
      }
    write_out(rows_text(rows, command_.output));
    if (command_.output == Output::table && !lines.empty()) write_out('\n' + lines);
    if (has_created_)
      complain(
          "Not restored, because the store does not have them: records that were not uploaded, topics that were not "
          "tiered, ACLs, users and quotas.\n");
    if (has_created_) print_skipped_offsets(options_);
    for (const std::string_view option : {"--replication-factor", "--set", "--skip-offsets", "--accept-expiry"})
      if (created_.empty() && command_.arguments.has(option))
        complain("{} has no effect, because no topic is created.\n", option);
    if (options_.is_dry_run) complain("This was a dry run; nothing was changed.\n");
    const int status = end_well();
    return has_failed_ ? 1 : status;
  }

  bool is_selective() const { return !names_.empty() || !ids_.empty(); }
  std::string place() const { return command_.bucket.store().name_of(options_.prefix); }

  const Command& command_;
  RestoreOptions options_;
  std::vector<std::string> names_;
  std::set<Uuid> ids_;
  LiveTopics live_;
  std::map<Uuid, SavedTopic> saved_;
  LiveTopics rebuilt_;
  std::map<Uuid, Candidates> clashes_;  // by rebuilt topic: others of its name that the command was asked to create
  Candidates created_;                  // or continued
  Candidates lacking_;                  // that it was not asked to create
  std::set<Uuid> refused_;              // because their names are taken
  bool has_newer_settings_ = false;
  bool has_created_ = false;
  bool has_failed_ = false;
};

}  // namespace

Result<int> restore(const Command& command) {
  HW_ASSIGN(RestoreOptions options, read_options(command));
  return Restore(command, std::move(options)).run();
}

}  // namespace highwater::tools::tiered
