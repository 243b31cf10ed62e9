// `verify`: finds both clusters and the ends of each partition, and has them compared.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "client/internal/admin.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "mirror/cli/mirror.h"
#include "mirror/cli/output.h"
#include "mirror/cli/partition_comparison.h"
#include "mirror/cli/partition_reader.h"
#include "mirror/cli/verify_objects.h"
#include "mirror/clusters/filters.h"
#include "mirror/machine/source_topic.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/queries/offsets.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::mirror_cli {
namespace {

namespace admin = client::admin;
using tools::Session;
using tools::comparison::Part;
using tools::comparison::Verdict;

// Between this machine's clock and a broker's.
constexpr std::int64_t clock_difference_max_ms = 60'000;

template <class T>
Result<T> on_cluster(std::string_view name, tools::Outcome<T> outcome) {
  if (outcome) return std::move(*outcome);
  const tools::Refusal& refusal = outcome.error();
  return failure(fmt::format("On the {}: {}", name, refusal.config_error.value_or(refusal.text)));
}

// What one cluster says about the topics. The other cluster's requests stop this one's clock, hence run_for().
class Survey {
 public:
  explicit Survey(ReadCluster& cluster) : cluster_(cluster) {}

  Result<void> load_topics(const Json& expected_id, std::string_view option) {
    session().reactor().run_for({});
    HW_ASSIGN(catalog_, on_cluster(cluster_.name, tools::ask_catalog(session())));
    static_cast<void>(session().wait(session().cluster().refresh({})));
    const std::string& id = session().cluster().cluster_id();
    if (expected_id.text().empty() || id.empty() || id == expected_id.text()) return {};
    return failure(fmt::format("Cluster {} is not the mirror's {}, which is {}. Check {}.", id, cluster_.name,
                               expected_id.text(), option));
  }

  void load_settings(const std::set<std::string>& topics) {
    std::set<admin::ConfigResource> resources;
    for (const std::string& name : topics) {
      if (topic(name) == nullptr) continue;
      resources.insert({admin::ConfigKind::topic, name});
      for (const auto& [index, leader] : topic(name)->leaders) partitions_.insert({name, index});
    }
    session().reactor().run_for({});
    settings_ = session().wait(admin::describe_configs(
        session().admin(), std::move(resources), {.keys = {"cleanup.policy", "retention.bytes", "retention.ms"}}));
  }

  void load_offsets(tools::OffsetTime time) {
    session().reactor().run_for({});
    session().limit_calls(Duration::from_seconds(15));
    offsets_[time] = session().wait(
        admin::list_offsets(session().admin(), partitions_, std::to_underlying(time), admin::Leaderless::wait));
  }

  const tools::Catalog& catalog() const { return catalog_; }
  const tools::Catalog::Topic* topic(const std::string& name) const {
    const auto found = catalog_.topics.find(name);
    return found == catalog_.topics.end() ? nullptr : &found->second;
  }
  bool has(const tools::PartitionName& partition) const { return partitions_.contains(partition); }

  Result<Offset> offset(const tools::PartitionName& partition, tools::OffsetTime time) const {
    const admin::Result<Offset>& found = offsets_.at(time).at(partition);
    return found ? Result<Offset>(*found) : refusal(found.error(), "listOffsets", partition.topic);
  }

  // Empty if the cluster does not tell it.
  Result<std::string> setting(const std::string& name, std::string_view key) const {
    const auto& entries = settings_.at({admin::ConfigKind::topic, name});
    if (!entries) return refusal(entries.error(), "describeConfigs", name);
    const auto entry = std::ranges::find(*entries, key, &admin::ConfigEntry::name);
    return entry == entries->end() ? "" : entry->value.value_or("");
  }

  ReadCluster& cluster() const { return cluster_; }

 private:
  Session& session() const { return cluster_.session; }
  std::unexpected<Failure> refusal(const admin::Error& error, std::string_view call,
                                   std::string_view topic_name) const {
    return failure(fmt::format("on the {}: {}", cluster_.name, session().refusal(error, call, topic_name).text));
  }

  ReadCluster& cluster_;
  tools::Catalog catalog_;
  tools::PartitionNames partitions_;
  admin::Results<admin::ConfigResource, admin::ConfigEntries> settings_;
  std::map<tools::OffsetTime, admin::Results<admin::Partition, Offset>> offsets_;
};

Part part_with(std::string name, Verdict verdict, std::string finding) {
  Part part;
  part.name = std::move(name);
  part.add(verdict, std::move(finding));
  return part;
}

class Verification {
 public:
  Verification(const Json& config, const Json& report, ReadCluster& source, ReadCluster& copy)
      : config_(config), report_(report), source_(source), copy_(copy) {
    for (const Json& topic : report["topics"].items()) reported_[topic["topic"].text()] = &topic;
  }

  // Checks that the clusters are the mirror's, and returns the topics to compare.
  Result<std::set<std::string>> open(const mirroring::NameFilter& filter, const std::vector<std::string>& chosen) {
    HW_TRY(source_.load_topics(report_["source_cluster_id"], "--source"));
    HW_TRY(copy_.load_topics(report_["target_cluster_id"], "--bootstrap-server"));
    return select_topics(filter, chosen);
  }

  std::vector<Part> run(const std::set<std::string>& topics) {
    for (Survey* survey : {&source_, &copy_}) {
      survey->load_settings(topics);
      survey->load_offsets(tools::OffsetTime::earliest);
    }
    for (Survey* survey : {&copy_, &source_}) survey->load_offsets(tools::OffsetTime::latest);
    for (const std::string& topic : topics) compare_topic(topic);
    return std::move(parts_);
  }

 private:
  // With those that the mirror should have, but does not report.
  Result<std::set<std::string>> select_topics(const connect::mirroring::NameFilter& filter,
                                              const std::vector<std::string>& chosen) const {
    std::set<std::string> topics;
    for (const auto& [name, topic] : reported_) topics.insert(name);
    for (const auto& [name, topic] : source_.catalog().topics)
      if (filter.matches(name) && !name.starts_with("__")) topics.insert(name);
    for (const std::string& name : chosen)
      if (!topics.contains(name)) return failure(tools::unknown_name("mirrored topic", name, topics).error().text);
    if (topics.empty()) return failure("The mirror has no topics to compare.");
    return chosen.empty() ? topics : std::set(chosen.begin(), chosen.end());
  }

  void compare_topic(const std::string& name) {
    const Json none;
    const Json& reported = reported_.contains(name) ? *reported_.at(name) : none;
    const tools::Catalog::Topic* original = source_.topic(name);
    const std::string& copied_id = reported["source_topic_id"].text();
    if (reported["state"].text() == "refused") {
      parts_.push_back(part_with(name, Verdict::different, "not copied: " + reported["error"].text()));
    } else if (original == nullptr) {
      parts_.push_back(part_with(name, Verdict::unknown,
                                 "the topic no longer exists on the source, or the user may not describe it"));
    } else if (!copied_id.empty() && copied_id != Uuid().to_text() && copied_id != original->id.to_text()) {
      parts_.push_back(
          part_with(name, Verdict::different,
                    fmt::format("the source has recreated this topic: its id is {}, but the copied topic had id {}",
                                original->id.to_text(), copied_id)));
      const Result<std::size_t> count = count_records(name, *original);
      parts_.back().add(Verdict::different,
                        count ? counted(*count, "record") + " of the new topic on the source but never copied"
                              : "the records of the new topic cannot be counted: " + count.error().text);
    } else {
      for (const auto& [index, leader] : original->leaders) {
        const std::string part_name = fmt::format("{}-{}", name, index);
        Result<Part> part = compare({name, index}, part_name, reported);
        parts_.push_back(part ? std::move(*part) : part_with(part_name, Verdict::unknown, part.error().text));
      }
    }
  }

  Result<std::size_t> count_records(const std::string& name, const tools::Catalog::Topic& original) {
    std::size_t count = 0;
    for (const auto& [index, leader] : original.leaders) {
      HW_ASSIGN(const Offset start, source_.offset({name, index}, tools::OffsetTime::earliest));
      HW_ASSIGN(const Offset end, source_.offset({name, index}, tools::OffsetTime::latest));
      PartitionReader reader(source_.cluster(), {name, index}, original.id, start, end);
      for (reader.seek(start);; reader.pop(), ++count) {
        HW_ASSIGN(const RecordDigest* const record, reader.peek(end));
        if (record == nullptr) break;
      }
    }
    return count;
  }

  Result<Part> compare(const tools::PartitionName& partition, const std::string& name, const Json& topic) {
    const Json& reported = topic["partitions"].at(static_cast<std::size_t>(partition.index));
    PartitionFacts facts;
    facts.is_final = has_ended(topic.is_null() ? report_ : topic);
    HW_ASSIGN(facts.source_start, source_.offset(partition, tools::OffsetTime::earliest));
    HW_ASSIGN(facts.source_end, source_.offset(partition, tools::OffsetTime::latest));
    // The position lies beyond the copy's end while it holds back transaction markers and other gaps.
    facts.copied_end = reported[facts.is_final ? "end" : "position"].as_int().value_or(0);
    Offset copy_start = 0;
    Offset copy_end = 0;
    Uuid copy_id;
    if (copy_.has(partition) && !reported.is_null()) {
      HW_ASSIGN(copy_start, copy_.offset(partition, tools::OffsetTime::earliest));
      HW_ASSIGN(copy_end, copy_.offset(partition, tools::OffsetTime::latest));
      HW_TRY(read_settings(partition.topic, facts));
      copy_id = copy_.topic(partition.topic)->id;
      facts.has_own_records = facts.is_final && copy_end > facts.copied_end;
      if (!facts.is_final) facts.copied_end = std::max(facts.copied_end, copy_end);
    } else if (reported["end"].as_int().value_or(0) > 0) {
      return failure("the partition no longer exists on the target, or your user may not describe it");
    }
    PartitionReader source(source_.cluster(), partition, source_.topic(partition.topic)->id, facts.source_start,
                           facts.source_end);
    PartitionReader copy(copy_.cluster(), partition, copy_id, copy_start, copy_end);
    Part part = compare_partition(name, facts, source, copy);
    for (const Json& range : reported["lost"].items())
      part.add(Verdict::different,
               offsets_text(range.at(0).as_int().value_or(0), range.at(1).as_int().value_or(0) - 1) +
                   ": removed from the source, and never copied");
    if (part.verdict == Verdict::equal && reported["state"].text() == "failed")
      part.add(Verdict::unknown, "the mirror has stopped copying: " + reported["error"].text());
    return part;
  }

  Result<void> read_settings(const std::string& topic, PartitionFacts& facts) const {
    HW_ASSIGN(const std::string source_policy, source_.setting(topic, "cleanup.policy"));
    HW_ASSIGN(const std::string policy, copy_.setting(topic, "cleanup.policy"));
    HW_ASSIGN(const std::string retention_bytes, copy_.setting(topic, "retention.bytes"));
    HW_ASSIGN(const std::string retention_ms, copy_.setting(topic, "retention.ms"));
    facts.is_compacted = policy.contains("compact") || source_policy.contains("compact");
    facts.is_purged = mirror::is_repartition_topic(topic);
    const std::string_view start = connect::trim(config_["mirror.start"].text());
    if (start == "latest") facts.expired_up_to = INT64_MAX;
    if (const auto ms = whole_number<std::int64_t>(start); ms > 0) facts.expired_up_to = *ms - 1;
    if (facts.is_purged) facts.expired_up_to = INT64_MAX;
    if (!policy.contains("delete")) return {};
    const std::int64_t now_ms = copy_.cluster().session.reactor().wall_now().ms;
    // A record without a timestamp expires by the time of its file.
    if (const std::int64_t ms = whole_number<std::int64_t>(retention_ms).value_or(-1); ms >= 0)
      facts.expired_up_to = std::max<std::int64_t>({facts.expired_up_to, -1, now_ms - ms + clock_difference_max_ms});
    if (whole_number<std::int64_t>(retention_bytes).value_or(-1) >= 0) facts.expired_up_to = INT64_MAX;
    return {};
  }

  const Json& config_;
  const Json& report_;
  std::map<std::string, const Json*> reported_;
  Survey source_;
  Survey copy_;
  std::vector<Part> parts_;
};

}  // namespace

Result<int> verify_mirror(const Invocation& call) {
  const auto limit = tools::comparison::RateLimit::always(call.arguments);
  if (!limit) return failure(limit.error().text);
  HW_ASSIGN(const Mirror mirror, Mirror::open(call.worker, call.name));
  HW_ASSIGN(const Json report, mirror.report());
  HW_ASSIGN(const connect::Config settings, mirror_settings(call.worker, mirror));
  HW_ASSIGN(const tools::Connection to_source, source_connection(call.arguments, mirror.config()));
  HW_ASSIGN(const tools::Connection to_target, target_connection(call.arguments, report));
  HW_ASSIGN(const auto source_session, on_cluster("source", Session::open(to_source)));
  HW_ASSIGN(const auto copy_session, on_cluster("target", Session::open(to_target)));
  tools::Progress progress(copy_session->reactor(), "read", -1);
  ReadPace pace{*limit, progress};
  ReadCluster source{*source_session, "source", pace};
  ReadCluster copy{*copy_session, "target", pace};
  Verification records(mirror.config(), report, source, copy);
  const std::vector<std::string> chosen = call.arguments.values("--topic");
  HW_ASSIGN(const std::set<std::string> topics, records.open({settings, "topics"}, chosen));
  HW_ASSIGN(Site source_site, Site::open("source", to_source));
  HW_ASSIGN(Site target_site, Site::open("target", to_target));
  const mirroring::TopicNames selection(chosen.begin(), chosen.end());
  // First, because the records may take long, and the report gets old.
  const std::vector<Part> objects =
      verify_objects({call, mirror, settings, report, inventory_of(report), selection}, source_site, target_site);
  std::vector<Part> parts = records.run(topics);
  parts.insert(parts.end(), objects.begin(), objects.end());
  progress.end();
  for (const std::string& line :
       inventory_lines(report, {mirroring::ItemState::copied, mirroring::ItemState::left_out}, selection))
    tools::complain("{}\n", printable(line));
  return tools::comparison::report(parts,
                                   services::wants_json(call.arguments) ? tools::Output::json : tools::Output::table);
}

}  // namespace highwater::mirror_cli
