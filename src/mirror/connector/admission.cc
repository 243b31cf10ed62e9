#include "mirror/connector/admission.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/mirror.h"
#include "mirror/connector/topic_requests.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirroring::Side;
using Names = std::set<std::string>;
using Verdicts = std::map<std::string, Result<Admitted>>;

constexpr std::size_t topics_per_request = 200;

class Admission {
 public:
  Admission(mirroring::Clusters& clusters, const Candidates& candidates, const Ends& continue_at)
      : clusters_(clusters), candidates_(candidates), continue_at_(continue_at) {}

  TaskResult<> judge(const Names& names, Verdicts& verdicts) {
    HW_TRY(read_source(names));
    HW_TRY(check_target_rights(names));
    auto target_settings = clusters_.target.describe_settings_of(kafka::Owner::topic, names);
    for (const std::string& name : names) {
      const bool exists = candidates_.target.contains(name);
      const auto& settings = target_settings.at(name);
      if (!settings && mirroring::is_denied(settings.error())) deny(name, "DESCRIBE_CONFIGS", Side::target);
      if (!refusals_.contains(name)) {
        if (exists && !settings) return mirroring::cluster_error(Side::target, settings.error());
        HW_TRY(exists ? check_existing(name, *settings) : check_creation(name));
      }
      if (auto refusal = refusals_.extract(name)) {
        verdicts.emplace(name, failure(std::move(refusal.mapped())));
        continue;
      }
      kafka::Settings& own = source_settings_.at(name);
      pin_defaults(own);
      std::erase_if(own, [](const auto& entry) { return entry.second.is_default; });
      verdicts.emplace(name, Admitted{candidates_.source.at(name), std::move(own), exists});
    }
    source_settings_.clear();
    return {};
  }

 private:
  void deny(const std::string& name, std::string_view right, Side side) {
    refusals_.emplace(name, fmt::format("The mirror's user on the {} needs the right {} on topic {}",
                                        side == Side::source ? "source" : "target", right, name));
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
        return mirroring::cluster_error(Side::source, settings.error());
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
    refusals_.emplace(name,
                      fmt::format("The target refuses topic {}{}: {}", name,
                                  lacks_key ? "; it must be a Highwater cluster that has mirrors" : "", error.text));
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

  TaskResult<> check_existing(const std::string& name, const kafka::Settings& settings) {
    const std::string owner = owner_of(settings), upstream = owner_of(source_settings_.at(name));
    const std::int32_t count = candidates_.target.at(name).partitions;
    const auto refuse = [&](std::string sentence) {
      refusals_.emplace(name, std::move(sentence));
      return TaskResult<>();
    };
    if (owner == candidates_.owner) return {};
    if (!upstream.empty())
      return refuse(fmt::format(
          "Topic {} exists on the target, and on the source it is itself a mirror ({}), so this could be a loop of "
          "mirrors. Promote that mirror first, or delete the target topic",
          name, upstream));
    if (!owner.empty())
      return refuse(
          fmt::format("The target topic {} belongs to another mirror ({}). Delete or exclude it", name, owner));
    if (count > candidates_.source.at(name).partitions)
      return refuse(
          fmt::format("The target topic {} has {} partitions, more than the source's {}. Delete or exclude it", name,
                      count, candidates_.source.at(name).partitions));
    const auto recorded = continue_at_.find(name);
    std::vector<std::int64_t> expected =
        recorded == continue_at_.end() ? std::vector<std::int64_t>() : recorded->second;
    expected.resize(static_cast<std::size_t>(count));
    kafka::Partitions partitions;
    for (std::int32_t index = 0; index < count; ++index) partitions.insert({name, index});
    for (const auto& [partition, end] : clusters_.target.list_offsets(partitions, kafka::latest)) {
      if (!end) return mirroring::cluster_error(Side::target, end.error());
      const std::int64_t wanted = expected[static_cast<std::size_t>(partition.index)];
      if (*end == wanted) continue;
      if (recorded == continue_at_.end())
        return refuse(
            fmt::format("The target topic {0} holds other data: {0}-{1} ends at offset {2}. Delete or exclude it", name,
                        partition.index, *end));
      return refuse(fmt::format(
          "The target topic {0} cannot be continued: {0}-{1} ends at offset {2}, but the former mirror ended at offset "
          "{3}. Export the records behind that, and delete the topic",
          name, partition.index, *end, wanted));
    }
    return {};
  }

  mirroring::Clusters& clusters_;
  const Candidates& candidates_;
  const Ends& continue_at_;
  std::map<std::string, kafka::Settings> source_settings_;
  std::map<std::string, std::string> refusals_;  // the first of each topic
};

}  // namespace

TaskResult<Verdicts> admit(mirroring::Clusters& clusters, const Candidates& candidates, const Ends& continue_at) {
  Admission admission(clusters, candidates, continue_at);
  Verdicts verdicts;
  Names names;
  for (const auto& entry : candidates.source) {
    names.insert(entry.first);
    if (names.size() == topics_per_request) HW_TRY(admission.judge(std::exchange(names, {}), verdicts));
  }
  if (!names.empty()) HW_TRY(admission.judge(names, verdicts));
  return verdicts;
}

bool is_local_setting(const std::string& key) {
  return key.starts_with("remote.") || key.starts_with("local.retention.") || key.ends_with(".throttled.replicas") ||
         key == "min.insync.replicas" || key == "unclean.leader.election.enable";
}

void pin_defaults(kafka::Settings& source) {
  for (const char* key : {"cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms",
                          "min.compaction.lag.ms", "max.message.bytes", "message.timestamp.type"}) {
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
