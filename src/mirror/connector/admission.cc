#include "mirror/connector/admission.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/mirror.h"
#include "common/protocol/api/mirror_truncation.h"
#include "mirror/connector/topic_requests.h"
#include "mirror/machine/source_topic.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirroring::Side;
using Names = std::set<std::string>;
using Verdicts = std::map<std::string, Result<Admitted>>;
using Prefix = mirror::PartitionPrefix;
using Prefixes = std::vector<Prefix>;

// Whether a target topic is known to be a copy of the source's.
enum class Origin : std::uint8_t { unknown, known };

constexpr std::size_t topics_per_request = 200;
constexpr Duration comparison_interval = Duration::from_seconds(600);

bool is_compacted(const kafka::Settings& settings) {
  const auto policy = settings.find("cleanup.policy");
  return policy != settings.end() && policy->second.value.value_or("").contains("compact");
}

class Admission {
 public:
  Admission(mirroring::Clusters& clusters, mirror::CopierThread& copier, const Candidates& candidates,
            const Ends& continue_at)
      : clusters_(clusters), copier_(copier), candidates_(candidates), continue_at_(continue_at) {}

  TaskResult<> judge(const Names& names, Verdicts& verdicts) {
    HW_TRY(read_source(names));
    HW_TRY(check_target_rights(names));
    auto target_settings = clusters_.target.describe_settings_of(kafka::Owner::topic, names);
    for (const std::string& name : names) {
      const bool exists = candidates_.target.contains(name);
      const auto& settings = target_settings.at(name);
      Admitted admitted{.source = candidates_.source.at(name), .exists = exists};
      if (!settings && mirroring::is_denied(settings.error())) deny(name, "DESCRIBE_CONFIGS", Side::target);
      if (!refusals_.contains(name)) {
        if (exists && !settings)
          HW_TRY(postpone(name, mirroring::cluster_error(Side::target, settings.error()).error()));
        if (exists && settings) HW_TRY(check_existing(name, *settings, admitted));
        if (!exists) HW_TRY(check_creation(name));
      }
      if (auto refusal = refusals_.extract(name)) {
        verdicts.emplace(name, failure(std::move(refusal.mapped())));
        continue;
      }
      kafka::Settings& own = source_settings_.at(name);
      pin_defaults(own);
      // The source's defaults remove what an existing topic has set for itself.
      const bool omits_defaults = !exists || !candidates_.follows_settings;
      for (auto& [key, setting] : own)
        (omits_defaults && setting.is_default ? admitted.defaults : admitted.settings).emplace(key, std::move(setting));
      verdicts.emplace(name, std::move(admitted));
    }
    source_settings_.clear();
    return {};
  }

 private:
  void deny(const std::string& name, std::string_view right, Side side) {
    refusals_.emplace(name, fmt::format("The mirror's user on the {} needs the {} permission on topic {}",
                                        side == Side::source ? "source" : "target", right, name));
  }

  // The other topics need not wait. The next discovery looks at this one again.
  TaskResult<> postpone(const std::string& name, TaskError error) {
    if (candidates_.is_first) return std::unexpected(std::move(error));
    refusals_.emplace(name, fmt::format("Topic {} cannot be checked yet. {}", name, error.text));
    return {};
  }

  TaskResult<> refuse(const std::string& name, std::string sentence) {
    refusals_.emplace(name, std::move(sentence));
    return {};
  }

  TaskResult<> deny_all(const kafka::Result<Names>& denied, std::string_view right, Side side) {
    if (!denied) return mirroring::cluster_error(side, denied.error());
    for (const std::string& name : *denied) deny(name, right, side);
    return {};
  }

  TaskResult<> read_source(const Names& names) {
    HW_TRY(deny_all(find_unreadable(clusters_.source, names), "READ", Side::source));
    for (auto& [name, settings] : clusters_.source.describe_settings_of(kafka::Owner::topic, names)) {
      if (settings) {
        source_settings_[name] = std::move(*settings);
      } else if (mirroring::is_denied(settings.error())) {
        deny(name, "DESCRIBE_CONFIGS", Side::source);
      } else {
        HW_TRY(postpone(name, mirroring::cluster_error(Side::source, settings.error()).error()));
      }
    }
    return {};
  }

  TaskResult<> check_target_rights(const Names& names) {
    HW_TRY(deny_all(find_unalterable(clusters_.target, names), "ALTER", Side::target));
    HW_TRY(deny_all(find_unreadable(clusters_.target, names), "READ", Side::target));
    HW_TRY(deny_all(find_undeletable(clusters_.target, names), "DELETE", Side::target));
    for (const auto& [name, valid] : validate_owner(clusters_.target, names, candidates_.owner)) {
      if (valid || mirroring::is_missing_topic(valid.error())) continue;
      if (mirroring::is_denied(valid.error())) deny(name, "ALTER_CONFIGS", Side::target);
      HW_TRY(refuse_by(name, valid.error()));
    }
    return {};
  }

  TaskResult<> refuse_by(const std::string& name, const kafka::Error& error) {
    if (error.kind != kafka::Error::Kind::refused || error.maybe_done)
      return mirroring::cluster_error(Side::target, error);
    const bool lacks_key = error.code == api::wire_code(api::ErrorCode::invalid_config);
    refusals_.emplace(
        name, fmt::format("The target refuses topic {}{}: {}", name,
                          lacks_key ? "; it must be a Highwater cluster that supports mirrors" : "", error.text));
    return {};
  }

  TaskResult<> check_creation(const std::string& name) {
    const auto valid = clusters_.target.validate_topic({name,
                                                        candidates_.source.at(name).partitions,
                                                        candidates_.replicas,
                                                        {{std::string(api::mirror_topic_key), candidates_.owner}}});
    if (valid) return {};
    if (mirroring::is_denied(valid.error())) deny(name, "CREATE", Side::target);
    return refuse_by(name, valid.error());
  }

  TaskResult<> check_existing(const std::string& name, const kafka::Settings& settings, Admitted& admitted) {
    const std::string owner = owner_of(settings), upstream = owner_of(source_settings_.at(name));
    const std::int32_t count = candidates_.target.at(name).partitions;
    const bool is_being_cut = owner == candidates_.owner + std::string(api::mirror_truncating_suffix);
    const bool is_own = is_being_cut || owner == candidates_.owner;
    if (owner == candidates_.owner && !candidates_.diverged.contains(name)) return {};
    if (!is_own && !upstream.empty())
      return refuse(
          name, fmt::format("Topic {} exists on the target, and the source topic is itself written by a mirror ({}), "
                            "so this could be a loop of mirrors. Promote that mirror first, or delete the target topic",
                            name, upstream));
    if (!is_own && !owner.empty())
      return refuse(
          name, fmt::format("The target topic {} belongs to another mirror ({}). Delete or exclude it", name, owner));
    if (count > admitted.source.partitions)
      return refuse(
          name, fmt::format("The target topic {} has {} partitions, more than the source's {}. Delete or exclude it",
                            name, count, admitted.source.partitions));
    kafka::Partitions partitions;
    for (std::int32_t index = 0; index < count; ++index) partitions.insert({name, index});
    kafka::Admin target = clusters_.target.with({.waits_for_leaders = candidates_.is_first});
    for (const auto& [partition, end] : target.list_offsets(partitions, kafka::latest)) {
      if (!end) return postpone(name, mirroring::cluster_error(Side::target, end.error()).error());
      admitted.is_continued |= *end > 0 || is_being_cut;
    }
    if (!admitted.is_continued) return {};
    DivergedTail tail{Uuid::from_text(candidates_.target.at(name).id).value_or(Uuid()),
                      {count, is_compacted(settings) || is_compacted(source_settings_.at(name))},
                      candidates_.may_set_aside};
    if (const auto recorded = continue_at_.find(name);
        recorded != continue_at_.end() && !candidates_.diverged.contains(name))
      tail.query.recorded_ends = recorded->second;
    if (is_being_cut) {
      admitted.tail = std::move(tail);
      return {};
    }
    const std::string& target_id = candidates_.target.at(name).id;
    const auto known = candidates_.compared->find(name);
    if (known != candidates_.compared->end() && known->second.source_id == admitted.source.id &&
        known->second.target_id == target_id && io::read_monotonic() < known->second.until)
      return refuse(name, known->second.refusal);
    const Result<Prefixes> prefixes = compare(name, tail, is_own ? Origin::known : Origin::unknown);
    if (!prefixes) return postpone(name, retriable(prefixes.error().text).error());
    if (tail.replaces_topic || std::ranges::any_of(*prefixes, &Prefix::has_tail)) admitted.tail = tail;
    HW_TRY(check_prefixes(name, *prefixes, is_own || tail.replaces_topic ? Origin::known : Origin::unknown));
    if (const auto refusal = refusals_.find(name); refusal != refusals_.end())
      (*candidates_.compared)[name] = {admitted.source.id, target_id, refusal->second,
                                       io::read_monotonic() + comparison_interval};
    return {};
  }

  bool is_related(const std::string& name, const Prefixes& prefixes, Origin origin) const {
    return origin == Origin::known || continue_at_.contains(name) ||
           std::ranges::any_of(prefixes, [](const Prefix& one) { return one.prefix.has_common_record; });
  }

  Result<Prefixes> compare(const std::string& name, DivergedTail& tail, Origin origin) {
    HW_ASSIGN(Prefixes prefixes, copier_.find_prefixes({{name, tail.query}}).at(name));
    const bool is_continuable =
        is_related(name, prefixes, origin) &&
        std::ranges::all_of(prefixes, [](const Prefix& one) { return one.prefix.end.has_value(); });
    if (is_continuable || !mirror::is_repartition_topic(name) || tail.query.is_compacted) return prefixes;
    tail.replace_topic();
    return copier_.find_prefixes({{name, tail.query}}).at(name);
  }

  // A tail of aborted records and markers is cut without a question.
  TaskResult<> check_prefixes(const std::string& name, const Prefixes& prefixes, Origin origin) {
    const auto index_of = [&](auto found) { return found - prefixes.begin(); };
    const auto used = std::ranges::find_if(prefixes, [](const Prefix& one) { return one.copy_end > 0; });
    if (!is_related(name, prefixes, origin) && used != prefixes.end())
      return refuse(
          name,
          fmt::format("The target topic {0} holds unrelated data: {0}-{1} ends at offset {2}. Delete or exclude it",
                      name, index_of(used), used->copy_end));
    const auto apart = std::ranges::find_if(prefixes, [](const Prefix& one) { return !one.prefix.end; });
    if (apart != prefixes.end())
      return refuse(
          name,
          fmt::format("Mirroring into the target topic {0} cannot resume: {0}-{1} diverged from the source at an "
                      "offset below its log start offset. Save the target topic's records and delete it, or exclude it",
                      name, index_of(apart)));
    const auto own = std::ranges::find_if(prefixes, &Prefix::has_own_records);
    if (own == prefixes.end() || candidates_.may_set_aside) return {};
    const auto others = std::ranges::count_if(prefixes, &Prefix::has_own_records) - 1;
    return refuse(
        name,
        fmt::format(
            "The target topic {0} has records that the source lacks: offsets {2} to {3} of {0}-{1}{4}. Repeat the "
            "command with --set-aside, which saves them to a file and truncates the log, or exclude the topic",
            name, index_of(own), *own->prefix.end, own->copy_end - 1,
            others > 0 ? fmt::format(", and records in {} more partitions", others) : ""));
  }

  mirroring::Clusters& clusters_;
  mirror::CopierThread& copier_;
  const Candidates& candidates_;
  const Ends& continue_at_;
  std::map<std::string, kafka::Settings> source_settings_;
  std::map<std::string, std::string> refusals_;  // the first of each topic
};

}  // namespace

TaskResult<Verdicts> admit(mirroring::Clusters& clusters, mirror::CopierThread& copier, const Candidates& candidates,
                           const Ends& continue_at) {
  Admission admission(clusters, copier, candidates, continue_at);
  Verdicts verdicts;
  Names names;
  for (const auto& entry : candidates.source) {
    names.insert(entry.first);
    if (names.size() == topics_per_request) HW_TRY(admission.judge(std::exchange(names, {}), verdicts));
  }
  if (!names.empty()) HW_TRY(admission.judge(names, verdicts));
  return verdicts;
}

void pin_defaults(kafka::Settings& source) {
  for (const char* key : mirroring::pinned_settings) {
    const auto found = source.find(key);
    if (found == source.end()) continue;
    found->second.is_default = found->second.is_read_only = false;
    found->second.source = kafka::SettingSource::topic;
  }
}

std::string owner_of(const kafka::Settings& settings) {
  const auto found = settings.find(std::string(api::mirror_topic_key));
  return found == settings.end() ? "" : found->second.value.value_or("");
}

}  // namespace highwater::connect::offset_mirror
