#include "cli/commands/group_reset.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/commands/start_offsets.h"
#include "cli/kafka/consumer_groups/group_options.h"
#include "cli/kafka/consumer_groups/reset_offsets.h"
#include "cli/kafka/consumer_groups/reset_plan.h"
#include "client/admin/share_groups.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/shown.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;

Outcome<Offsets> positions_of(Session& session, const ListedGroup& group) {
  Offsets positions;
  if (group.type == "Share") {
    HW_ASSIGN(const auto starts,
              session.call("describeShareGroupOffsets", admin::list_share_group_offsets(session.admin(), group.id)));
    for (const auto& [partition, offset] : starts)
      if (offset.start) positions[partition] = *offset.start;
  } else {
    HW_ASSIGN(const GroupOffsets committed, committed_offsets(session, group.id));
    for (const auto& [partition, entry] : committed) positions[partition] = entry.offset;
  }
  return positions;
}

Outcome<PartitionNames> partitions_to_reset(Session& session, const Arguments& arguments, const Offsets& positions) {
  const std::vector<std::string> topics = arguments.values("--topic");
  HW_ASSIGN(const Catalog catalog, ask_catalog(session));
  for (const std::string& text : topics)
    if (const std::string topic = text.substr(0, text.find(':')); !catalog.topics.contains(topic))
      return unlisted_topic(session, topic, names_of(catalog));
  HW_ASSIGN(PartitionNames partitions, parse_partitions(session, topics));
  if (topics.empty())
    for (const auto& [partition, offset] : positions) partitions.insert(partition);
  if (partitions.empty()) return terse("The group has no offsets yet: name a topic with --topic.");
  HW_TRY(check_partitions(session, partitions));
  return partitions;
}

Outcome<ResetPlan> new_offsets(Session& session, const Arguments& arguments, const ListedGroup& group,
                               const PartitionNames& partitions) {
  if (arguments.has("--since")) return find_start_offsets(session, arguments, partitions, {});
  const std::string to = arguments.text("--to").value_or("");
  std::string scenario;
  if (const auto shift = arguments.long_integer("--shift-by")) {
    if (group.type == "Share") return terse("A share group can be reset only with --to or --since.");
    scenario = fmt::format("--shift-by={}", std::min<std::int64_t>(*shift, INT64_MAX / 2));  // the sum must fit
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

Outcome<void> reset_group(const Target& target, const Arguments& arguments, const ListedGroup& group) {
  Session& session = *target.session;
  const bool executes = !arguments.has("--dry-run");
  if (executes && !group.state.empty() && group.state != "Empty" && group.state != "Dead")
    return terse(
        fmt::format("Group '{0}' has active members: stop them first (highwater group show {0})", shown(group.id)));
  HW_ASSIGN(const Offsets positions, positions_of(session, group));
  HW_ASSIGN(const PartitionNames partitions, partitions_to_reset(session, arguments, positions));
  HW_ASSIGN(const ResetPlan plan, new_offsets(session, arguments, group, partitions));
  std::vector<Json> rows;
  std::int64_t skipped = 0, repeated = 0;
  for (const auto& [partition, offset] : plan) {
    const bool is_known = positions.contains(partition);
    const Offset before = is_known ? positions.at(partition) : offset;
    skipped += std::max<Offset>(offset - before, 0);
    repeated += std::max<Offset>(before - offset, 0);
    rows.push_back(Json{{"topic", partition.topic},
                        {"partition", partition.index},
                        {"old_offset", is_known ? Json(before) : Json()},
                        {"new_offset", offset}});
  }
  if (target.output == Output::table) write_out(rows_text(rows, target.output));
  if (executes && group.state.empty())
    HW_TRY(ask_or_warn(arguments, fmt::format("There is no group '{}' yet; this creates a consumer group.", group.id)));
  if (executes && (skipped > 0 || repeated > 0))
    HW_TRY(ask_or_warn(arguments, fmt::format("Group '{}' will skip {} offsets and consume {} offsets again.", group.id,
                                              skipped, repeated)));
  if (executes) HW_TRY(store_offsets(session, group, plan));
  if (target.output == Output::json) {
    write_out(json_line(Json{{"group", group.id}, {"reset", executes}, {"partitions", rows}}) + '\n');
  } else if (executes) {
    tell_done(target, "Reset", "group", group.id);
  }
  return {};
}

}  // namespace highwater::tools
