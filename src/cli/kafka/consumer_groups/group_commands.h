// What kafka-consumer-groups, kafka-share-groups and kafka-streams-groups have in common.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "toolkit/framework/options.h"
#include "toolkit/framework/table.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {

// From --bootstrap-server, --command-config and --timeout.
Outcome<std::unique_ptr<Session>> open_group_session(const Options& options);
// Names in any case, separated by commas, as Kafka writes them.
Outcome<std::vector<std::string>> parse_names(const Options& options, std::string_view option, std::string_view what,
                                              std::span<const std::string_view> known);
std::string quoted_names(const std::vector<std::string>& groups);
// Deletes committed offsets of topics such as "orders" and "orders:0,1", and prints a row for each partition.
Outcome<void> remove_offsets(Session& session, const std::string& group, const std::vector<std::string>& topics);

// The rest is for share groups and streams groups.
struct GroupKind {
  std::string_view type;  // "Share"
  std::span<const std::string_view> states;
  std::string_view not_found;  // "is not a share group"

  // Apache's tools for the two kinds differ in some messages.
  bool is_share() const { return type == "Share"; }
};

// Refuses --members and the like without --describe.
Outcome<void> check_describe_only(const Options& options);
// Sorted by id.
Outcome<std::vector<ListedGroup>> groups_of_kind(Session& session, const GroupKind& kind);
// By --group or --all-groups.
Outcome<std::vector<std::string>> selected_groups(Session& session, const Options& options, const GroupKind& kind);
Outcome<void> print_groups_of_kind(Session& session, const Options& options, const GroupKind& kind);

using RefusedGroups = std::map<std::string, Refusal>;
// Those that are of another kind or not empty.
Outcome<RefusedGroups> undeletable_groups(Session& session, const std::vector<std::string>& ids, const GroupKind& kind);
// Deletes the groups that are not refused, prints the result, and returns the deleted ones.
std::vector<std::string> delete_groups_of_kind(Session& session, const std::vector<std::string>& ids,
                                               RefusedGroups refused, const GroupKind& kind);

// host:port, or empty for a broker that is not alive.
std::string coordinator_address(const Catalog& catalog, NodeId node);

struct Column {
  std::size_t width = 0;  // grows to fit; 0 is not padded
  std::string_view gap = " ";
};
// The first row has the titles. Missing columns are not padded.
void print_columns(std::vector<TableRow> rows, std::vector<Column> columns);

}  // namespace highwater::tools
