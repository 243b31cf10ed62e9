#include "cli/commands/group_reset.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/commands/start_offsets.h"
#include "cli/kafka/consumer_groups/group_options.h"
#include "cli/kafka/consumer_groups/reset_offsets.h"
#include "cli/kafka/consumer_groups/reset_plan.h"
#include "client/admin/share_groups.h"
#include "client/lag/lag_report.h"
#include "client/lag/read_lag.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

namespace lag = client::lag;
using Json = nlohmann::ordered_json;

std::optional<Offset> offset_in(const lag::GroupLag& current, const PartitionName& partition) {
  const auto found = current.partitions.find(partition);
  return found == current.partitions.end() ? std::nullopt : found->second.offset;
}

Outcome<lag::ResetScope> reset_scope(Session& session, const Arguments& arguments, const lag::GroupLag& current) {
  const std::vector<std::string> topics = arguments.values("--topic");
  HW_ASSIGN(const Catalog catalog, ask_catalog(session));
  for (const std::string& text : topics)
    if (const std::string topic = text.substr(0, text.find(':')); !catalog.topics.contains(topic))
      return unlisted_topic(session, topic, names_of(catalog));
  const lag::Reset reset = arguments.has("--shift-by") ? lag::Reset::by_shift : lag::Reset::to_position;
  HW_ASSIGN(PartitionNames named, parse_partitions(session, topics));
  lag::ResetScope scope = topics.empty() ? lag::scope_of_reset(current, reset) : lag::ResetScope{std::move(named)};
  if (scope.covered.empty()) return terse("The group has no offsets yet: name a topic with --topic.");
  HW_TRY(check_partitions(session, scope.covered));
  return scope;
}

// Empty if the reset changes no position of an existing group.
std::string consequence_of(const ListedGroup& group, const lag::GroupLag& current, const ResetPlan& plan) {
  if (group.state.empty()) return {};
  std::int64_t skipped = 0, repeated = 0;
  std::vector<PartitionName> first;
  for (const auto& [partition, offset] : plan) {
    const std::optional<Offset> before = offset_in(current, partition);
    if (!before) first.push_back(partition);
    skipped += std::max<Offset>(offset - before.value_or(offset), 0);
    repeated += std::max<Offset>(before.value_or(offset) - offset, 0);
  }
  std::string text;
  if (skipped > 0 || repeated > 0)
    text = fmt::format("Group '{}' will skip {} offsets and consume {} offsets again.", group.id, skipped, repeated);
  if (!first.empty())
    text += fmt::format("{} has no offset in {} yet, and will start there at the new one.",
                        text.empty() ? fmt::format("Group '{}'", group.id) : " It", lag::partitions_text(first));
  return text;
}

Outcome<ResetPlan> new_offsets(Session& session, const Arguments& arguments, const ListedGroup& group,
                               const PartitionNames& partitions) {
  if (arguments.has("--since")) return find_start_offsets(session, arguments, partitions, {});
  const std::string to = arguments.text("--to").value_or("");
  std::string scenario;
  if (const auto shift = arguments.long_integer("--shift-by")) {
    if (group.type == "Share") return terse("A share group can be reset only with --to or --since.");
    scenario = fmt::format("--shift-by={}", *shift);
  } else if (to == "earliest" || to == "latest") {
    scenario = "--to-" + to;
  } else if (whole_number<std::int64_t>(to).value_or(-1) >= 0) {
    scenario = "--to-offset=" + to;
  } else {
    return terse(
        fmt::format("--to takes earliest, latest or an offset, not '{}'. For a time, use --since.", shown(to)));
  }
  HW_ASSIGN(const Options options, Options::read(group_rules(), {&scenario, 1}));
  return plan_reset(session, options, group.id, {}, partitions);
}

Outcome<void> store_offsets(Session& session, const ListedGroup& group, const ResetPlan& plan) {
  if (group.type != "Share")
    return session.check("alterConsumerGroupOffsets",
                         session.wait(admin::alter_group_offsets(session.admin(), group.id, plan)));
  HW_ASSIGN(const auto results,
            session.call("alterShareGroupOffsets", admin::alter_share_group_offsets(session.admin(), group.id, plan)));
  return session.check("alterShareGroupOffsets", results);
}

}  // namespace

bool has_members(const ListedGroup& group) {
  return !group.state.empty() && group.state != "Empty" && group.state != "Dead";
}

std::unexpected<Refusal> active_group(const std::string& group) {
  return terse(fmt::format("Group '{0}' has active members: stop them first (highwater group show {0})", shown(group)));
}

Outcome<void> reset_group(const Target& target, const Arguments& arguments, const ListedGroup& group) {
  Session& session = *target.session;
  const bool executes = !arguments.has("--dry-run");
  if (executes && has_members(group)) return active_group(group.id);
  const lag::LagOptions options{.depth = lag::LagOptions::Depth::positions};
  HW_ASSIGN(const auto current,
            session.call("listConsumerGroupOffsets", lag::read_lag(session.admin(), group, options)));
  HW_ASSIGN(const lag::ResetScope scope, reset_scope(session, arguments, current));
  HW_ASSIGN(const ResetPlan plan, new_offsets(session, arguments, group, scope.covered));
  std::vector<Json> rows;
  for (const auto& [partition, offset] : plan) {
    const std::optional<Offset> before = offset_in(current, partition);
    rows.push_back(Json{{"topic", partition.topic},
                        {"partition", partition.index},
                        {"old_offset", before ? Json(*before) : Json()},
                        {"new_offset", offset}});
  }
  if (target.output == Output::table) write_out(rows_text(rows, target.output));
  if (!scope.left_out.empty())
    complain("The reset leaves out {}, where the group has no offset. --topic with --to or --since sets one.\n",
             lag::partitions_text(scope.left_out));
  if (const std::string consequence = consequence_of(group, current, plan); executes && !consequence.empty())
    HW_TRY(require_consent(arguments, consequence));
  if (executes && group.state.empty())
    complain("There is no group '{}' yet; this creates a consumer group.\n", shown(group.id));
  if (executes) HW_TRY(store_offsets(session, group, plan));
  if (target.output == Output::json) {
    write_out(json_line(Json{{"group", group.id}, {"reset", executes}, {"partitions", rows}}) + '\n');
  } else if (executes) {
    tell_done(target, "Reset", "group", group.id);
  }
  return {};
}

}  // namespace highwater::tools
