#include "cli/kafka/consumer_groups/group_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "cli/kafka/consumer_groups/reset_offsets.h"
#include "common/machines/configs/java_order.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {
namespace {

void tell_deletion(const std::string& group, const Refusal& refusal) {
  constexpr std::array of_partitions = {api::ErrorCode::group_subscribed_to_topic,
                                        api::ErrorCode::topic_authorization_failed,
                                        api::ErrorCode::unknown_topic_or_partition};
  if (refusal.type.empty()) {
    say("Request succeeded for deleting offsets from group {}.\n", group);
  } else if (holds(of_partitions, refusal.code)) {
    say("\nError: Encountered some partition-level error, see the follow-up details.\n");
  } else {
    say("\nError: {}\n", refusal.text);
  }
}

}  // namespace

Outcome<std::unique_ptr<Session>> open_group_session(const Options& options) {
  const Outcome<Connection> connection = read_connection(options);
  if (!connection) return std::unexpected(at_run_time(connection.error()));
  auto session = Session::open(*connection);
  if (!session) return session;
  const auto limit = options.long_integer("timeout");
  if (!limit) return std::unexpected(limit.error());
  (*session)->limit_calls(Duration::from_ms(limit->value_or(30'000)));
  return session;
}

Outcome<std::vector<std::string>> parse_names(const Options& options, std::string_view option, std::string_view what,
                                              std::span<const std::string_view> known) {
  const auto text = options.text(option);
  if (!text) return std::unexpected(text.error());
  std::vector<std::string> names;
  if (!*text || (*text)->empty()) return names;
  for (const std::string_view word : split(**text, ',')) {
    const auto found = std::ranges::find_if(known, [word](std::string_view name) {
      return lower_case(std::string(name)) == lower_case(std::string(trimmed(word)));
    });
    if (found == known.end())
      return misused(
          fmt::format("Invalid {} list '{}'. Valid {}s are: {}", what, **text, option, fmt::join(known, ", ")));
    names.emplace_back(*found);
  }
  return names;
}

std::string quoted_names(const std::vector<std::string>& groups) {
  std::vector<std::string_view> names(groups.begin(), groups.end());
  return fmt::format("'{}'", fmt::join(configs::java_order(std::move(names)), "', '"));
}

Outcome<void> remove_offsets(Session& session, const std::string& group, const std::vector<std::string>& topics) {
  std::map<PartitionName, std::optional<Refusal>> results;
  PartitionNames partitions;
  for (const std::string& text : topics) {
    const bool numbered = text.find(':') != std::string::npos;
    const auto found = numbered ? parse_numbered(text) : parse_partitions(session, {text});
    if (found) {
      partitions.insert(found->begin(), found->end());
    } else if (numbered) {
      return std::unexpected(found.error());
    } else {
      results[{text, -1}] = found.error();
    }
  }
  constexpr std::string_view call = "deleteConsumerGroupOffsets";
  const auto deleted = session.call(call, admin::delete_group_offsets(session.admin(), group, partitions));
  Refusal first;
  for (const PartitionName& partition : partitions) {
    std::optional<Refusal>& result = results[partition];
    if (!deleted) {
      result = deleted.error();
    } else if (const admin::Status& status = deleted->at(partition); !status) {
      result = session.refusal(status.error(), call);
    }
    if (result && first.type.empty()) first = *result;
  }
  if (!deleted && first.type.empty()) first = deleted.error();
  tell_deletion(group, first);
  std::size_t width = 15;
  for (const auto& [partition, result] : results) width = std::max(width, partition.topic.size());
  say("\n{:<{}} {:<10} {:<15}", "TOPIC", width, "PARTITION", "STATUS");
  for (const auto& [partition, result] : results)
    say("\n{:<{}} {:<10} {:<15}", partition.topic, width, partition.index < 0 ? "-" : std::to_string(partition.index),
        result ? "Error: " + result->as_thrown() : "Successful");
  say("\n");
  return {};
}

Outcome<void> check_describe_only(const Options& options) {
  std::vector<std::string_view> unavailable;
  for (const std::string_view name : {"members", "offsets", "state", "topology", "verbose"})
    if (options.has(name) && !options.has("describe") && !(name == "state" && options.has("list")))
      unavailable.push_back(name);
  if (unavailable.empty()) return {};
  return thrown("joptsimple.UnavailableOptionException",
                fmt::format("Option(s) [{}] are unavailable given other options on the command line",
                            fmt::join(unavailable, ", ")));
}

Outcome<std::vector<ListedGroup>> groups_of_kind(Session& session, const GroupKind& kind) {
  auto groups = list_groups(session, {.types = {std::string(kind.type)}});
  if (!groups && !kind.is_share()) return std::unexpected(at_run_time(in_execution(groups.error())));
  return groups;
}

Outcome<std::vector<std::string>> selected_groups(Session& session, const Options& options, const GroupKind& kind) {
  std::vector<std::string> ids;
  for (const std::string& id : options.values("group"))
    if (!holds(ids, id)) ids.push_back(id);
  if (!options.has("all-groups")) return ids;
  const auto groups = groups_of_kind(session, kind);
  if (!groups) return std::unexpected(groups.error());
  for (const ListedGroup& group : *groups) ids.push_back(group.id);
  return ids;
}

Outcome<void> print_groups_of_kind(Session& session, const Options& options, const GroupKind& kind) {
  const auto wanted = parse_names(options, "state", "state", kind.states);
  if (!wanted) return std::unexpected(wanted.error());
  auto groups = groups_of_kind(session, kind);
  if (!groups) return std::unexpected(groups.error());
  std::erase_if(*groups, [&](const ListedGroup& group) { return !wanted->empty() && !holds(*wanted, group.state); });
  if (!options.has("state")) {
    for (const ListedGroup& group : *groups) say("{}\n", shown(group.id));
    return {};
  }
  std::vector<TableRow> rows = {{"GROUP", "STATE"}};
  for (const ListedGroup& group : *groups) rows.push_back({group.id, group.state});
  print_columns(rows, {{15}});
  return {};
}

Outcome<RefusedGroups> undeletable_groups(Session& session, const std::vector<std::string>& ids,
                                          const GroupKind& kind) {
  const auto groups = groups_of_kind(session, kind);
  if (!groups) return std::unexpected(groups.error());
  RefusedGroups refused;
  for (const std::string& id : ids) {
    const auto found = std::ranges::lower_bound(*groups, id, {}, &ListedGroup::id);
    if (found == groups->end() || found->id != id) {
      const std::string text = fmt::format("Group '{}' {}.", id, kind.not_found);
      refused[id] = kind.is_share() ? refused_by_broker(api::ErrorCode::group_id_not_found, text)
                                    : Refusal{"java.lang.IllegalArgumentException", text};
    } else if (found->state != "Empty") {
      refused[id] =
          refused_by_broker(api::ErrorCode::non_empty_group, fmt::format("{} group '{}' is not EMPTY.", kind.type, id));
    }
  }
  return refused;
}

std::vector<std::string> delete_groups_of_kind(Session& session, const std::vector<std::string>& ids,
                                               RefusedGroups refused, const GroupKind& kind) {
  std::vector<std::string> deleted;
  for (const std::string& id : ids) {
    if (refused.contains(id)) continue;
    if (const Outcome<void> done = delete_group(session, id)) {
      deleted.push_back(id);
    } else {
      refused[id] = done.error();
    }
  }
  const std::string type = lower_case(std::string(kind.type));
  const bool is_share = kind.is_share();
  if (refused.empty()) {
    say("Deletion of requested {} groups ({}) was successful.\n", type,
        deleted.empty() && is_share ? "" : quoted_names(deleted));
    return deleted;
  }
  say("\nError: Deletion of some {} groups failed:\n", type);
  for (const auto& [id, refusal] : refused)
    say("* Group '{}' could not be deleted due to: {}\n", shown(id), shown(refusal.as_thrown()));
  if (!deleted.empty())
    say("\nThese {} groups were deleted successfully: {}{}\n", type, quoted_names(deleted), is_share ? "" : ".");
  return deleted;
}

std::string coordinator_address(const Catalog& catalog, NodeId node) {
  const auto broker = catalog.brokers.find(node);
  return broker == catalog.brokers.end() ? "" : fmt::format("{}:{}", broker->second.host, broker->second.port);
}

void print_columns(std::vector<TableRow> rows, std::vector<Column> columns) {
  columns.resize(rows.front().size());
  for (TableRow& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i) {
      row[i] = shown(row[i]);
      if (columns[i].width > 0) columns[i].width = std::max(columns[i].width, row[i].size());
    }
  for (const TableRow& row : rows)
    for (std::size_t i = 0; i < row.size(); ++i)
      say("{:<{}}{}", row[i], columns[i].width, i + 1 == row.size() ? "\n" : columns[i].gap);
}

}  // namespace highwater::tools
