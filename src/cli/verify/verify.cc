#include "cli/verify/verify.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "cli/kafka/topics/describe_topics.h"
#include "cli/verify/replica_stream.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/queries/offsets.h"
#include "toolkit/queries/resource_configs.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array option_rules = {
    ArgumentRule{"topic", "", Takes::text, Need::required, "The topic name."},
    ArgumentRule{"--partition", "-p", Takes::integer, Need::none, "Only this partition."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr ProgramRule program_rule{"highwater verify",
                                   "Reads every replica of a topic and compares them, and checks its remote segments. "
                                   "Exits with 1 unless all are equal.\n"
                                   "highwater verify orders",
                                   option_rules,
                                   {}};

// Compares the replicas of one partition. One that fails is left out from there on, and after the first difference the
// others are only read, so that every damaged replica is named.
class Verification {
 public:
  Verification(std::vector<ReplicaStream> streams, Compaction compaction)
      : streams_(std::move(streams)), comparison_(compaction) {}

  std::vector<std::string> find_problems(Offset end) {
    std::erase_if(streams_, [&](ReplicaStream& stream) { return has_failed(stream.open(end)); });
    compare_up_to(end);
    // A record that arrived during the comparison may have overwritten a missing one.
    if (problems_.empty() && comparison_.unexplained().has_value())
      compare_up_to(std::ranges::max(streams_, {}, &ReplicaStream::high_watermark).high_watermark());
    if (auto missing = comparison_.unexplained(); missing.has_value() && !has_difference_ && !streams_.empty())
      problems_.push_back(std::move(*missing));
    return problems_;
  }

 private:
  template <class Value>
  bool has_failed(const Result<Value>& result) {
    if (!result.has_value()) problems_.push_back(result.error().text);
    return !result.has_value();
  }

  void compare_up_to(Offset end) {
    std::vector<const LogEntry*> heads;
    std::vector<ReplicaComparison::Held> held;
    for (;;) {
      std::erase_if(streams_, [&](ReplicaStream& stream) { return has_failed(stream.peek(end)); });
      Offset offset = end;
      heads.clear();
      for (ReplicaStream& stream : streams_) {
        heads.push_back(stream.peek(end).value_or(nullptr));
        if (heads.back() != nullptr) offset = std::min(offset, heads.back()->offset);
      }
      if (offset == end) return;
      held.clear();
      for (std::size_t i = 0; i < streams_.size(); ++i) {
        if (heads[i] != nullptr && heads[i]->offset == offset) {
          held.push_back({streams_[i].broker(), *heads[i]});
          streams_[i].pop();
        } else if (streams_[i].start() <= offset) {
          held.push_back({streams_[i].broker(), std::nullopt});
        }
      }
      if (has_difference_) continue;
      if (auto difference = comparison_.compare(held)) {
        has_difference_ = true;
        problems_.push_back(std::move(*difference));
      }
    }
  }

  std::vector<ReplicaStream> streams_;
  ReplicaComparison comparison_;
  std::vector<std::string> problems_;
  bool has_difference_ = false;
};

Outcome<TopicDescription> find_partitions(Session& session, const std::string& name, std::optional<std::int32_t> only) {
  const Outcome<Catalog> catalog = ask_catalog(session);
  if (!catalog) return std::unexpected(catalog.error());
  if (const auto names = names_of(*catalog); !names.contains(name)) return unlisted_topic(session, name, names);
  auto described = describe_topics(session, {name}, std::nullopt);
  if (!described) return std::unexpected(described.error());
  TopicDescription topic = std::move(described->front());
  if (!only.has_value()) return topic;
  std::erase_if(topic.partitions, [&only](const PartitionDescription& one) { return one.index != *only; });
  if (topic.partitions.empty()) return terse(fmt::format("Topic '{}' has no partition {}.", shown(name), *only));
  return topic;
}

bool has_setting(const std::vector<ConfigEntry>& configs, std::string_view name, std::string_view word) {
  return std::ranges::any_of(configs, [&](const ConfigEntry& config) {
    return config.name == name && config.value.value_or("").contains(word);
  });
}

// `local_start` is the leader's, if the topic is tiered. What lies below it is read once, through the leader, which
// checks the objects.
std::vector<std::string> verify_partition(Session& session, const Uuid& topic, const PartitionDescription& partition,
                                          Compaction compaction, std::optional<Offset> local_start, Offset end) {
  std::vector<ReplicaStream> streams;
  for (const NodeId broker : partition.replicas) {
    streams.emplace_back(session, TopicPartition{topic, partition.index}, broker, compaction);
    if (local_start.has_value()) streams.back().read_local_part(*local_start);
  }
  std::vector<std::string> problems = Verification(std::move(streams), compaction).find_problems(end);
  if (local_start.value_or(0) == 0) return problems;
  std::vector<ReplicaStream> remote;
  remote.emplace_back(session, TopicPartition{topic, partition.index}, partition.leader, compaction).read_remote_part();
  std::ranges::move(Verification(std::move(remote), compaction).find_problems(local_start.value_or(0)),
                    std::back_inserter(problems));
  return problems;
}

// Whether all replicas are equal.
Outcome<bool> verify_topic(const Arguments& arguments) {
  const Outcome<Target> target = open_target(arguments);
  if (!target) return std::unexpected(target.error());
  Session& session = *target->session;
  const auto topic = find_partitions(session, arguments.text("topic").value_or(""), arguments.integer("--partition"));
  if (!topic) return std::unexpected(topic.error());
  const auto configs = describe_resource(session, {ConfigKind::topic, topic->name});
  if (!configs) return std::unexpected(configs.error());
  const Compaction compaction = has_setting(*configs, "cleanup.policy", "compact") ? Compaction::on : Compaction::off;
  const bool is_tiered = has_setting(*configs, "remote.storage.enable", "true");
  PartitionNames names;
  for (const PartitionDescription& partition : topic->partitions) names.insert({topic->name, partition.index});
  const Outcome<Offsets> local_starts =
      is_tiered ? available_offsets(session, names, OffsetTime::earliest_local) : Offsets();
  if (!local_starts) return std::unexpected(local_starts.error());
  const Outcome<Offsets> ends = available_offsets(session, names, OffsetTime::latest);
  if (!ends) return std::unexpected(ends.error());

  bool all_equal = true;
  std::vector<Json> rows;
  for (const PartitionDescription& partition : topic->partitions) {
    const auto end = ends->find({topic->name, partition.index});
    std::optional<Offset> local_start;
    if (const auto found = local_starts->find({topic->name, partition.index}); found != local_starts->end())
      local_start = found->second;
    std::vector<std::string> problems{"its leader is not available"};
    if (end != ends->end() && local_start.has_value() == is_tiered)
      problems = verify_partition(session, topic->id, partition, compaction, local_start, end->second);
    all_equal = all_equal && problems.empty();
    rows.push_back(Json{{"partition", partition.index},
                        {"replicas", partition.replicas},
                        {"next_offset", end != ends->end() ? Json(end->second) : Json()},
                        {"result", problems.empty() ? "equal" : fmt::format("{}", fmt::join(problems, "; "))}});
  }
  write_out(rows_text(rows, target->output));
  return all_equal;
}

}  // namespace

int run_verify(std::span<const std::string> words) {
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments) return tell_person(program_rule, arguments.error());
  const Outcome<bool> all_equal = verify_topic(*arguments);
  if (!all_equal) return tell_person(all_equal.error());
  const int status = end_well();
  return *all_equal ? status : 1;
}

}  // namespace highwater::tools
