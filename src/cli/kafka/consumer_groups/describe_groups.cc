#include "cli/kafka/consumer_groups/describe_groups.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/offsets.h"

namespace highwater::tools {
namespace {

using Described = std::map<std::string, GroupDescription>;

template <class Value>
std::string or_dash(const std::optional<Value>& value) {
  return value ? fmt::format("{}", *value) : "-";
}

// Says what is special about the state; false where Apache's tool prints no table.
bool tell_state(const std::string& group, const std::string& state, std::size_t rows) {
  if (state == "Dead") {
    say("\nError: Consumer group '{}' does not exist.\n", group);
  } else if (state == "Empty") {
    complain("\nConsumer group '{}' has no active members.\n", group);
  } else if (state != "Stable") {
    complain("\nWarning: Consumer group '{}' is rebalancing.\n", group);
  }
  return state != "Dead" && rows > 0;
}

// One line of the table of offsets.
struct Row {
  PartitionName partition;
  std::optional<client::CommittedOffset> committed;
  std::optional<Offset> end;
  std::string member = "-";
  std::string host = "-";
  std::string client = "-";
};

// Without the end offsets.
std::vector<Row> offset_rows(const GroupDescription& description, const GroupOffsets& committed) {
  std::vector<const MemberDescription*> members;
  for (const MemberDescription& member : description.members) members.push_back(&member);
  std::ranges::sort(members, [](const MemberDescription* one, const MemberDescription* other) {
    return std::pair(other->assignment.size(), one->id) < std::pair(one->assignment.size(), other->id);
  });
  std::vector<Row> rows;
  PartitionNames assigned;
  for (const MemberDescription* member : members)
    for (const PartitionName& partition : member->assignment) {
      assigned.insert(partition);
      rows.push_back({.partition = partition,
                      .member = shown(member->id),
                      .host = member->host,
                      .client = shown(member->client_id)});
    }
  for (const auto& [partition, offset] : committed)
    if (!assigned.contains(partition)) rows.push_back({.partition = partition});
  for (Row& row : rows)
    if (const auto found = committed.find(row.partition); found != committed.end()) row.committed = found->second;
  return rows;
}

using Tables = std::map<std::string, std::vector<Row>>;

Outcome<Tables> offset_tables(Session& session, const std::vector<std::string>& groups, const Described& described) {
  Tables tables;
  PartitionNames all;
  for (const auto& [group, committed] : committed_offsets_of_each(session, groups)) {
    if (!committed) return std::unexpected(at_run_time(in_execution(committed.error())));
    const std::vector<Row>& rows = tables[group] = offset_rows(described.at(group), *committed);
    for (const Row& row : rows) all.insert(row.partition);
  }
  const Outcome<FoundOffsets> ends = ask_offsets(session, all, static_cast<std::int64_t>(OffsetTime::latest));
  if (!ends) return std::unexpected(at_run_time(in_execution(ends.error())));
  for (auto& [group, rows] : tables)
    for (Row& row : rows)
      if (const auto end = ends->find(row.partition); end != ends->end() && end->second) row.end = *end->second;
  return tables;
}

std::string lag_text(const Row& row) {
  return row.committed && row.end ? std::to_string(*row.end - row.committed->offset) : "-";
}

void print_offsets(const std::string& group, const std::vector<Row>& rows, bool verbose) {
  std::size_t group_width = 15, topic_width = 15, member_width = 15, host_width = 15;
  for (const Row& row : rows) {
    group_width = std::max(group_width, group.size());
    topic_width = std::max(topic_width, row.partition.topic.size());
    member_width = std::max(member_width, row.member.size());
    host_width = std::max(host_width, row.host.size());
  }
  const std::string epoch_title = verbose ? fmt::format("{:<15} ", "LEADER-EPOCH") : "";
  say("\n{:<{}} {:<{}} {:<10} {}{:<15} {:<15} {:<15} {:<{}} {:<{}} {}", "GROUP", group_width, "TOPIC", topic_width,
      "PARTITION", epoch_title, "CURRENT-OFFSET", "LOG-END-OFFSET", "LAG", "CONSUMER-ID", member_width, "HOST",
      host_width, "CLIENT-ID");
  for (const Row& row : rows) {
    const bool has_epoch = row.committed && row.committed->leader_epoch != no_epoch;
    const std::string epoch = has_epoch ? std::to_string(row.committed->leader_epoch) : "-";
    const std::string offset = row.committed ? std::to_string(row.committed->offset) : "-";
    say("\n{:<{}} {:<{}} {:<10} {}{:<15} {:<15} {:<15} {:<{}} {:<{}} {}", group, group_width, row.partition.topic,
        topic_width, row.partition.index, verbose ? fmt::format("{:<15} ", epoch) : "", offset, or_dash(row.end),
        lag_text(row), row.member, member_width, row.host, host_width, row.client);
  }
  say("\n");
}

struct MemberWidths {
  std::size_t group = 15, member = 15, instance = 17, host = 15, client = 15, current = 20, target = 20;
};

MemberWidths measure(const std::string& group, const std::vector<MemberDescription>& members) {
  MemberWidths widths;
  for (const MemberDescription& member : members) {
    widths.group = std::max(widths.group, group.size());
    widths.member = std::max(widths.member, member.id.size());
    widths.instance = std::max(widths.instance, member.instance_id.value_or("").size());
    widths.host = std::max(widths.host, member.host.size());
    widths.client = std::max(widths.client, member.client_id.size());
    widths.current = std::max(widths.current, assignment_text(member.assignment).size());
    widths.target = std::max(widths.target, assignment_text(member.target).size());
  }
  return widths;
}

void print_members(const std::string& group, const GroupDescription& description, bool verbose) {
  std::vector<MemberDescription> members = description.members;
  for (MemberDescription& member : members) {
    member.id = shown(member.id);
    member.client_id = shown(member.client_id);
    if (member.instance_id) member.instance_id = shown(*member.instance_id);
  }
  // Apache's tool prints the titles of a group without members too.
  const bool told = tell_state(group, description.state, members.size());
  const MemberWidths widths = told ? measure(group, members) : MemberWidths{};
  const bool with_instances = told && std::ranges::any_of(members, [](const MemberDescription& one) {
                                return !one.instance_id.value_or("").empty();
                              });
  const bool migrates =
      std::ranges::any_of(members, [](const MemberDescription& one) { return one.uses_consumer_protocol == true; }) &&
      std::ranges::any_of(members, [](const MemberDescription& one) { return one.uses_consumer_protocol == false; });
  const auto instance_cell = [&](std::string_view text) {
    return with_instances ? fmt::format("{:<{}} ", text, widths.instance) : std::string();
  };
  say("\n{:<{}} {:<{}} {}{:<{}} {:<{}} {:<15} ", "GROUP", widths.group, "CONSUMER-ID", widths.member,
      instance_cell("GROUP-INSTANCE-ID"), "HOST", widths.host, "CLIENT-ID", widths.client, "#PARTITIONS");
  if (verbose)
    say("{:<15} {:<{}} {:<15} {:<{}}{}", "CURRENT-EPOCH", "CURRENT-ASSIGNMENT", widths.current, "TARGET-EPOCH",
        "TARGET-ASSIGNMENT", widths.target, migrates ? " UPGRADED" : "");
  say("\n");
  for (const MemberDescription& member : members) {
    say("{:<{}} {:<{}} {}{:<{}} {:<{}} {:<15} ", group, widths.group, member.id, widths.member,
        instance_cell(member.instance_id.value_or("")), member.host, widths.host, member.client_id, widths.client,
        member.assignment.size());
    if (verbose)
      say("{:<15} {:<{}} {:<15} {:<{}}{}", or_dash(member.epoch), assignment_text(member.assignment), widths.current,
          or_dash(description.target_epoch), assignment_text(member.target), widths.target,
          migrates ? " " + or_dash(member.uses_consumer_protocol) : "");
    say("\n");
  }
}

void print_state(const std::string& group, const GroupDescription& description, const Catalog& catalog, bool verbose) {
  if (!tell_state(group, description.state, 1)) return;
  const auto broker = catalog.brokers.find(description.coordinator);
  const std::string coordinator =
      broker == catalog.brokers.end()
          ? fmt::format("({})", description.coordinator)
          : fmt::format("{}:{}  ({})", broker->second.host, broker->second.port, description.coordinator);
  const std::size_t width = std::max<std::size_t>(25, coordinator.size());
  const std::size_t group_width = std::max<std::size_t>(15, group.size());
  const std::string assignor = description.assignor.empty() ? "-" : description.assignor;
  say("\n{:<{}} {:<{}} {:<20} {:<20} {}{}", "GROUP", group_width, "COORDINATOR (ID)", width, "ASSIGNMENT-STRATEGY",
      "STATE", verbose ? fmt::format("{:<15} {:<25} ", "GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH") : "", "#MEMBERS");
  say("\n{:<{}} {:<{}} {:<20} {:<20} {}{}\n", group, group_width, coordinator, width, assignor, description.state,
      verbose ? fmt::format("{:<15} {:<25} ", or_dash(description.epoch), or_dash(description.target_epoch)) : "",
      description.members.size());
}

}  // namespace

std::string assignment_text(const PartitionNames& partitions) {
  std::map<std::string, std::vector<std::int32_t>> topics;
  for (const PartitionName& partition : partitions) topics[partition.topic].push_back(partition.index);
  std::vector<std::string> texts;
  for (const auto& [topic, indexes] : topics) texts.push_back(fmt::format("{}:{}", topic, fmt::join(indexes, ",")));
  return texts.empty() ? "-" : fmt::format("{}", fmt::join(texts, ";"));
}

Outcome<void> describe_groups(Session& session, const Options& options, const std::vector<std::string>& groups) {
  Described described;
  ByGroup<GroupDescription> found = describe_each_group(session, groups);
  for (const std::string& group : groups) {
    Outcome<GroupDescription>& description = found.at(group);
    if (!description) return std::unexpected(in_execution(description.error()));
    described.emplace(group, std::move(*description));
  }
  const bool verbose = options.has("verbose");
  if (options.has("members")) {
    for (const auto& [group, description] : described) print_members(shown(group), description, verbose);
    return {};
  }
  if (options.has("state")) {
    const Outcome<Catalog> catalog = ask_brokers(session);
    if (!catalog) return std::unexpected(in_execution(catalog.error()));
    for (const auto& [group, description] : described) print_state(shown(group), description, *catalog, verbose);
    return {};
  }
  const Outcome<Tables> tables = offset_tables(session, groups, described);
  if (!tables) return std::unexpected(tables.error());
  for (const auto& [group, rows] : *tables)
    if (tell_state(shown(group), described.at(group).state, rows.size())) print_offsets(shown(group), rows, verbose);
  return {};
}

}  // namespace highwater::tools
