#include "mirror/cli/dry_run.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/internal/admin.h"
#include "client/internal/transactions.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/linux_reactor.h"
#include "mirror/cli/output.h"
#include "mirror/cli/sites.h"
#include "mirror/inventory/connector_plan.h"
#include "mirror/inventory/group_plan.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::mirror_cli {
namespace {

using client::admin::ActiveProducer;
using mirroring::ItemState;

// A producer that writes rarely is not seen between the two looks.
constexpr std::int64_t recent_write_ms = 300'000;
constexpr int request_seconds_max = 15;

struct SourceLook {
  kafka::Offsets ends;
  std::map<kafka::Partition, std::map<ProducerId, ActiveProducer>> producers;  // as far as the source tells them
  std::map<std::string, mirroring::GroupOffsets> groups;
  std::vector<kafka::GroupName> listed;
};

struct ProducerUse {
  std::set<std::string> topics;
  bool is_writing = false, has_open_transaction = false;
  std::int64_t last_ms = 0;
};

// Each copy was confirmed by the target since then, or is an obstacle anyway.
bool has_checked_copies(const Json& report, std::int64_t since_ms, const mirroring::TopicNames& selection) {
  for (const Json& topic : report["topics"].items()) {
    if (has_ended(topic) || (!selection.empty() && !selection.contains(topic["topic"].text()))) continue;
    if (topic["state"].text() == "checking") return false;
    for (const Json& partition : topic["partitions"].items()) {
      const std::string& state = partition["state"].text();
      if (state == "waiting" ? partition["error"].is_null()
                             : state == "copying" && partition["target_ms"].as_int().value_or(0) < since_ms)
        return false;
    }
  }
  return true;
}

class Rehearsal {
 public:
  Rehearsal(Site source, const connect::Config& settings, const Json& report, const mirroring::TopicNames& selection)
      : source_(std::move(source)), settings_(settings), report_(report), selection_(selection) {}

  Result<Json> run() {
    const auto cluster = source_.admin.describe_cluster();
    if (!cluster && cluster.error().is_transient()) return source_.failed(cluster.error());
    if (cluster && !cluster->id.empty() && cluster->id != report_["source_cluster_id"].text())
      return failure(fmt::format("Cluster {} is not the mirror's source, which is {}. Check --source.", cluster->id,
                                 report_["source_cluster_id"].text()));
    read_report();
    HW_TRY(find_partitions());
    HW_ASSIGN(const SourceLook before, look());
    HW_ASSIGN(const auto reactor, io::make_linux_reactor({.file_engine = io::FileEngineKind::thread}));
    reactor->run_for(
        Duration::from_ms(whole_number<std::int32_t>(settings_.text("mirror.promote.quiet.ms")).value_or(0)));
    HW_ASSIGN(const SourceLook after, look());
    name_producers(before, after);
    HW_TRY(name_connectors());
    HW_TRY(name_consumers(before, after));
    return Json::object({{"safe", obstacles_.size() == 0},
                         {"lag", report_["lag"]},
                         {"producers", producers_},
                         {"consumers", consumers_},
                         {"obstacles", obstacles_},
                         {"notes", notes_}});
  }

 private:
  void read_report() {
    for (const mirroring::InventoryLine& line : describe_inventory(inventory_of(report_), selection_))
      (line.state == ItemState::conflict ? obstacles_ : notes_).push(line.text);
    for (const std::string& wait : promotion_waits(inventory_of(report_), selection_)) obstacles_.push(wait);
    for (const std::string& error : copy_errors(report_)) obstacles_.push(error);
    if (obstacles_.size() == 0 && !report_["message"].is_null()) obstacles_.push(report_["message"]);
    bool is_paused = false;
    for (const Json& topic : report_["topics"].items()) {
      const std::string& name = topic["topic"].text();
      if (has_ended(topic) || (!selection_.empty() && !selection_.contains(name))) continue;
      topics_.insert(name);
      if (!mirroring::NameFilter(settings_, "topics").matches(name))
        obstacles_.push(fmt::format(
            "The 'topics' setting no longer matches {}; use a failover instead of a promotion for that topic", name));
      for (const Json& partition : topic["partitions"].items()) {
        is_paused |= partition["state"].text() == "paused" || topic["state"].text() == "paused";
        if (partition["state"].text() == "waiting" && !partition["error"].is_null())
          obstacles_.push(partition_name(topic, partition) + ": " + partition["error"].text());
      }
    }
    if (is_paused) obstacles_.push("The mirror is paused, so it cannot detect losses or conflicts. Resume it first");
  }

  Result<void> find_partitions() {
    HW_ASSIGN(const kafka::Metadata metadata, source_.checked(source_.admin.describe_all_topics()));
    for (const auto& [name, topic] : metadata.topics) {
      source_topics_.insert(name);
      if (!topics_.contains(name)) continue;
      if (!topic) return source_.failed(topic.error());
      for (const kafka::PartitionFacts& partition : topic->partitions) partitions_.insert({name, partition.index});
    }
    return {};
  }

  Result<SourceLook> look() {
    SourceLook seen;
    const kafka::AdminBody& body = kafka::AdminBody::of(source_.admin);
    HW_ASSIGN(seen.ends, source_.offsets(partitions_, kafka::latest));
    client::admin::Partitions asked;
    for (const kafka::Partition& partition : partitions_) asked.insert(kafka::from_program(partition));
    for (const auto& [partition, active] :
         body.wait(client::admin::describe_producers(body.handle(), asked, std::nullopt)))
      for (const ActiveProducer& producer : active.value_or(std::vector<ActiveProducer>()))
        seen.producers[kafka::to_program(partition)][producer.id] = producer;
    HW_ASSIGN(seen.listed, source_.checked(source_.admin.list_groups()));
    const mirroring::NameFilter filter(settings_, "groups");
    for (const kafka::GroupName& group : seen.listed) {
      if (!mirroring::has_offsets(group) || (!filter.matches(group.id) && group.state == "Empty")) continue;
      auto offsets = mirroring::read_positions(source_.admin, group, seen.ends);
      if (!offsets && mirroring::may_pass(offsets.error())) return source_.failed(offsets.error());
      if (!offsets) continue;
      std::erase_if(*offsets, [this](const auto& entry) { return !partitions_.contains(entry.first); });
      seen.groups[group.id] = std::move(*offsets);
    }
    return seen;
  }

  // By producer id. Producers without one are -1.
  static std::map<ProducerId, ProducerUse> find_producers(const SourceLook& before, const SourceLook& after) {
    std::map<ProducerId, ProducerUse> uses;
    const std::map<ProducerId, ActiveProducer> none;
    for (const auto& [partition, end] : after.ends) {
      const auto& earlier = before.producers.contains(partition) ? before.producers.at(partition) : none;
      bool is_explained = end == before.ends.at(partition);
      for (const auto& [id, producer] : after.producers.contains(partition) ? after.producers.at(partition) : none) {
        const bool is_writing = end != before.ends.at(partition) &&
                                (!earlier.contains(id) || earlier.at(id).last_sequence != producer.last_sequence ||
                                 earlier.at(id).last_timestamp != producer.last_timestamp);
        const bool is_open = producer.transaction_start != no_offset;
        if (!is_writing && !is_open && producer.last_timestamp < io::read_wall().ms - recent_write_ms) continue;
        ProducerUse& use = uses[id];
        use.topics.insert(partition.topic);
        use.is_writing |= is_writing;
        use.has_open_transaction |= is_open;
        use.last_ms = std::max(use.last_ms, producer.last_timestamp);
        is_explained |= is_writing;
      }
      if (is_explained) continue;
      uses[-1].topics.insert(partition.topic);
      uses[-1].is_writing = true;
    }
    return uses;
  }

  void name_producers(const SourceLook& before, const SourceLook& after) {
    const std::map<ProducerId, ProducerUse> uses = find_producers(before, after);
    client::admin::TransactionFilter filter;
    for (const auto& [id, use] : uses)
      if (id >= 0 && (use.is_writing || use.has_open_transaction)) filter.producers.push_back(id);
    std::map<ProducerId, std::string> transactional_ids;
    const kafka::AdminBody& body = kafka::AdminBody::of(source_.admin);
    if (!filter.producers.empty())
      if (const auto listed = body.wait(client::admin::list_transactions(body.handle(), filter)))
        for (const auto& transaction : *listed) transactional_ids[transaction.producer] = transaction.id;
    std::map<std::string, std::int64_t> last_writes;
    for (const auto& [id, use] : uses) {
      if (!use.is_writing && !use.has_open_transaction) {
        for (const std::string& topic : use.topics) last_writes[topic] = std::max(last_writes[topic], use.last_ms);
        continue;
      }
      const std::string& transactional_id = transactional_ids[id];
      Json& entry = producers_.push(
          Json::object({{"producer_id", id < 0 ? Json() : Json(id)},
                        {"transactional_id", transactional_id.empty() ? Json() : Json(transactional_id)},
                        {"topics", Json::array()}}));
      for (const std::string& topic : use.topics) entry.find("topics")->push(topic);
      std::string name = id < 0 ? "A producer without an id" : fmt::format("Producer {}", id);
      if (!transactional_id.empty()) name += fmt::format(" (transactional id {})", transactional_id);
      obstacles_.push(fmt::format("{} {} {} on the source", name,
                                  use.is_writing ? "still writes to" : "has an open transaction in",
                                  fmt::join(use.topics, ", ")));
    }
    for (const auto& [topic, last_ms] : last_writes)
      notes_.push(fmt::format("{}: a producer wrote to it {} s ago; check that it is stopped", topic,
                              std::max<std::int64_t>(0, io::read_wall().ms - last_ms) / 1000));
  }

  // An idle one may not have stored its last offsets yet.
  Result<void> name_connectors() {
    const mirroring::ConnectTopics topics = mirroring::find_connect_topics(settings_, source_topics_);
    const mirroring::Items items = items_of(inventory_of(report_), mirroring::ItemKind::connector);
    if (!source_topics_.contains(topics.offsets) || items.contains(mirroring::all_items)) return {};
    mirroring::ConnectOffsetReader reader(source_.admin, source_.settings, topics);
    for (bool is_done = false; !is_done;) {
      HW_ASSIGN(is_done, source_.checked(reader.read()));
    }
    for (const auto& [name, connector] : reader.connectors()) {
      if (!connector.is_running || connector.topics.empty() || !mirroring::may_write_to(connector, topics_)) continue;
      Json& written = producers_.push(Json::object({{"connector", name}})).add("topics", Json::array());
      for (const std::string& topic : connector.topics)
        if (topics_.contains(topic)) written.push(topic);
      obstacles_.push(fmt::format("Source connector {} is not stopped on the source", name));
    }
    return {};
  }

  Result<void> name_consumers(const SourceLook& before, const SourceLook& after) {
    HW_ASSIGN(mirroring::GroupMembers members, source_.checked(mirroring::find_members(source_.admin, after.listed)));
    mirroring::CopiedRanges ranges;
    for (const auto& [partition, end] : after.ends) ranges[partition] = {0, end};
    for (const kafka::GroupName& group : after.listed) {
      if (!mirroring::is_share_group(group) || !mirroring::NameFilter(settings_, "groups").matches(group.id)) continue;
      const std::string repeats = mirroring::describe_share_repeats(
          mirroring::read_share_offsets(source_.admin, group.id).value_or(mirroring::ShareOffsets()), after.ends);
      if (!repeats.empty()) notes_.push(fmt::format("groups: {}: {}", group.id, repeats));
    }
    for (const auto& [name, offsets] : after.groups) {
      const auto reader = mirroring::find_source_reader(members[name], offsets, ranges);
      // Without members, a share group cannot move, but its position follows the end.
      const bool is_share = std::ranges::any_of(
          after.listed, [&](const auto& one) { return one.id == name && mirroring::is_share_group(one); });
      const bool has_moved =
          !is_share && !offsets.empty() && (!before.groups.contains(name) || before.groups.at(name) != offsets);
      if (!reader && !has_moved) continue;
      consumers_.push(Json::object({{"group", name}, {"members", reader ? Json(reader->members) : Json()}}));
      obstacles_.push(reader ? fmt::format("Group {} still has members on the source: {}", name, reader->members)
                             : fmt::format("Group {} still commits offsets on the source", name));
    }
    return {};
  }

  Site source_;
  const connect::Config& settings_;
  const Json& report_;
  const mirroring::TopicNames& selection_;
  mirroring::TopicNames topics_, source_topics_;
  kafka::Partitions partitions_;
  Json producers_ = Json::array(), consumers_ = Json::array(), obstacles_ = Json::array(), notes_ = Json::array();
};

}  // namespace

Result<int> rehearse_promotion(const Invocation& call, const Mirror& mirror, const mirroring::TopicNames& selection) {
  std::optional<std::int64_t> began_ms;  // by the worker's clock
  const int seconds = std::min(call.arguments.integer("--timeout").value_or(request_seconds_max), request_seconds_max);
  const auto has_compared_groups = [&](const Json& report) {
    return report["groups_ms"].as_int().value_or(INT64_MAX) >= began_ms;
  };
  HW_ASSIGN(auto view, mirror.wait(call.arguments, [&](const Json& report) {
    if (!began_ms) began_ms = report["now_ms"].as_int().value_or(0);
    // The mirror's interval for groups may be long, so they get only half of the time.
    const bool awaits_groups =
        !has_compared_groups(report) && report["now_ms"].as_int() < *began_ms + (std::int64_t{seconds} * 500);
    return !report["message"].is_null() ||
           (!awaits_groups && report["checked"].as_bool() != false && report["listed"].as_bool() != false &&
            has_checked_copies(report, *began_ms, selection));
  }));
  if (!view) return failure("The mirror has not checked both clusters in time. See highwater mirror status.");
  if (view->has_failed()) return failure(view->message);
  HW_ASSIGN(const connect::Config settings, mirror_settings(call.worker, mirror));
  HW_ASSIGN(const tools::Connection connection, source_connection(call.arguments, mirror.config()));
  HW_ASSIGN(Site source, Site::open("source", connection));
  source.admin = source.admin.with({.timeout = kafka::Milliseconds(seconds * 1000)});
  tools::complain("Checking the source for active clients.\n");
  HW_ASSIGN(Json result, Rehearsal(std::move(source), settings, view->report, selection).run());
  if (!has_compared_groups(view->report))
    result.find("notes")->push(
        "groups: their latest offsets on the target were not compared; run highwater mirror verify to compare them");
  for (const char* kind : {"obstacles", "notes"})
    for (Json& line : result.find(kind)->items()) line = tools::with_cluster_named(line.text(), call.arguments);
  const bool is_safe = result["safe"].as_bool() == true;
  if (services::wants_json(call.arguments)) {
    result.add("name", call.name);
    print_json(result);
  } else {
    for (const Json& note : result["notes"].items()) print_line(note.text());
    if (result["notes"].size() > 0) print_line("");
    print_line(fmt::format("It is {} to promote mirror '{}' now{}", is_safe ? "safe" : "not safe", call.name,
                           is_safe ? "." : ":"));
    for (const Json& obstacle : result["obstacles"].items()) print_line("  " + obstacle.text());
    if (const auto lag = result["lag"].as_int(); is_safe && lag > 0)
      print_line(
          fmt::format("The promotion first copies the last {}.", counted(static_cast<std::size_t>(*lag), "offset")));
  }
  return std::max(tools::end_well(), is_safe ? 0 : 1);
}

}  // namespace highwater::mirror_cli
