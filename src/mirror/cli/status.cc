// `list` and `status`.
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "mirror/cli/listing.h"
#include "mirror/cli/mirror.h"
#include "mirror/cli/output.h"
#include "mirror/cli/partition_comparison.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/words.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::mirror_cli {
namespace {

constexpr std::int64_t conflict_grace_ms = 6000;

Json lag_seconds(const Json& reported) {
  const auto ms = reported["lag_ms"].as_int();
  return ms ? Json::number(fmt::format("{:.1f}", static_cast<double>(*ms) / 1000)) : Json();
}

// What needs a person, one sentence each.
Json problems_of(const MirrorView& view) {
  Json problems = Json::array();
  if (!view.hold.empty()) problems.push(view.hold);
  if (view.has_failed())
    for (const std::string_view line : tools::split(view.message, '\n')) problems.push(line);
  for (const Json& topic : view.report["topics"].items()) {
    if (!topic["error"].is_null()) problems.push(topic["topic"].text() + ": " + topic["error"].text());
    for (const Json& partition : topic["partitions"].items())
      if (partition["state"].text() == "failed")
        problems.push(partition_name(topic, partition) + ": " + partition["error"].text());
  }
  for (const std::string& line : inventory_lines(view.report, {mirroring::ItemState::conflict})) problems.push(line);
  // The task also counts as stalled while it waits for the solution of one of those.
  if (!view.stall.empty() && (problems.size() == 0 || view.state == "cut_off")) problems.push(view.stall);
  return problems;
}

// What else is not as on the source.
Json notes_of(const MirrorView& view) {
  Json notes = Json::array();
  bool can_accept_loss = false;
  if (!view.has_failed() && view.hold.empty() && !view.message.empty()) notes.push(view.message);
  for (const Json& topic : view.report["topics"].items()) {
    for (const Json& partition : topic["partitions"].items()) {
      if (partition["state"].text() != "failed" && !partition["error"].is_null())
        notes.push(partition_name(topic, partition) + ": " + partition["error"].text());
      can_accept_loss = can_accept_loss || !partition["accept"].is_null();
      for (const Json& range : partition["lost"].items())
        notes.push(fmt::format("{}: {}: removed from the source, and never copied", partition_name(topic, partition),
                               offsets_text(range.at(0).as_int().value_or(0), range.at(1).as_int().value_or(0) - 1)));
    }
  }
  if (can_accept_loss)
    notes.push("To continue without the removed records, run highwater mirror resume --accept-loss.");
  for (const std::string& line : copy_errors(view.report))
    if (view.message.empty() || !line.ends_with(view.message)) notes.push(line);
  using enum mirroring::ItemState;
  for (const std::string& line : inventory_lines(view.report, {copied, pending, left_out})) notes.push(line);
  return notes;
}

Json partition_rows(const Json& report) {
  Json rows = Json::array();
  for (const Json& topic : report["topics"].items())
    for (const Json& partition : topic["partitions"].items())
      rows.push(Json::object({{"topic", topic["topic"]},
                              {"partition", partition["partition"]},
                              {"state", has_ended(topic) ? topic["state"] : partition["state"]},
                              {"copied", partition[has_ended(topic) ? "end" : "position"]},
                              {"source_end", partition["source_end"]},
                              {"lag", partition["lag"]},
                              {"lag_seconds", lag_seconds(partition)},
                              {"error", partition["error"]}}));
  return rows;
}

Json summary_of(const std::string& name, const MirrorView& view) {
  const bool knows_topics = !view.report.is_null() && view.state != "checking";
  return Json::object({{"name", name},
                       {"state", view.state},
                       {"topics", knows_topics ? Json(view.report["topics"].size()) : Json()},
                       {"lag", view.report["lag"]},
                       {"lag_seconds", lag_seconds(view.report)}});
}

void print_status(Json status) {
  Json partitions = std::move(*status.find("partitions"));
  for (Json& row : partitions.items()) row.erase("error");
  Json summary = Json::object();
  for (const char* key : {"name", "state", "topics", "lag", "lag_seconds"}) summary.add(key, status[key]);
  for (const char* kind : {"groups", "schemas", "acls"})
    if (!status[kind].is_null()) summary.add(kind, status[kind]["copied"]);
  if (status["connectors"]["copied"].as_int() > 0) summary.add("connectors", status["connectors"]["copied"]);
  print_table(Json::array({summary}));
  if (partitions.size() > 0) print_line("");
  print_table(partitions);
  if (status["problems"].size() + status["notes"].size() > 0) print_line("");
  for (const char* kind : {"problems", "notes"})
    for (const Json& line : status[kind].items()) print_line(line.text());
}

// What the source had when `status --wait` began. Its lag may never be 0.
class Backlog {
 public:
  bool is_copied(const Json& report) {
    if (!began_ms_) began_ms_ = report["now_ms"].as_int().value_or(0);
    if (has_ended(report) || report["failed_partitions"].as_int() > 0) return true;
    if (report["state"].text() == "checking" || report["listed"].as_bool() == false) return false;
    // Records wait for a person. The next look at the registries may find that the conflict was just resolved.
    if (!report["schemas"]["error"].is_null() && report["now_ms"].as_int() >= *began_ms_ + conflict_grace_ms &&
        !inventory_lines(report, {mirroring::ItemState::conflict}).empty())
      return true;
    const bool has_records = has_all_records(report), has_objects = has_all_objects(report);
    return has_records && (has_objects || report["state"].text() == "paused");
  }

 private:
  bool has_all_records(const Json& report) {
    const bool is_first = topics_.empty();
    bool has_all = true;
    for (const Json& topic : report["topics"].items()) {
      if (is_first) topics_.insert(topic["topic"].text());
      if (has_ended(topic) || !topics_.contains(topic["topic"].text())) continue;
      has_all = has_all && topic["state"].text() != "checking";
      for (const Json& partition : topic["partitions"].items()) {
        std::optional<std::int64_t>& end = ends_[partition_name(topic, partition)];
        // The copy may have been deleted or shortened since the task last wrote to it.
        has_all = has_all && partition["state"].text() != "waiting" &&
                  partition["target_ms"].as_int().value_or(0) >= began_ms_;
        const auto seen = partition["source_end"].as_int();
        // A source can be truncated above the copy's position.
        if (seen && partition["source_end_ms"].as_int() >= began_ms_) end = std::min(end.value_or(*seen), *seen);
        has_all = has_all && end && partition["position"].as_int() >= end;
      }
    }
    return has_all;
  }

  bool has_all_objects(const Json& report) {
    std::set<std::pair<std::string, std::string>> pending;
    for (const Json& item : report["inventory"].items())
      if (std::pair key(item["kind"].text(), item["name"].text());
          item["state"].text() == "pending" && (!pending_ || pending_->contains(key)))
        pending.insert(std::move(key));
    pending_ = std::move(pending);
    return pending_->empty() || !copy_errors(report).empty();
  }

  std::optional<std::int64_t> began_ms_;  // by the worker's clock
  std::set<std::string> topics_;
  std::map<std::string, std::optional<std::int64_t>> ends_;
  std::optional<std::set<std::pair<std::string, std::string>>> pending_;
};

}  // namespace

Result<int> list_mirrors(const Invocation& call) {
  HW_ASSIGN(const Json connectors, call.worker.call("GET", "/connectors?expand=info"));
  Json rows = Json::array();
  for (const auto& [name, about] : connectors.members()) {
    if (!is_mirror(about["info"]["config"])) continue;
    const MirrorView view = Mirror(call.worker, name).view().value_or(MirrorView{{}, "unknown", ""});
    rows.push(summary_of(name, view))
        .add("problems", view.state == "unknown" ? Json() : Json(problems_of(view).size()));
  }
  if (services::wants_json(call.arguments)) {
    print_json(rows);
  } else if (rows.size() == 0) {
    print_line("There are no mirrors.");
  } else {
    print_table(rows);
  }
  return tools::end_well();
}

Result<int> show_status(const Invocation& call) {
  HW_ASSIGN(const Mirror mirror, Mirror::open(call.worker, call.name));
  const bool waits = call.arguments.has("--wait");
  if (!waits && call.arguments.has("--timeout")) return failure("--timeout applies only to --wait.");
  std::optional<MirrorView> awaited;
  if (waits) {
    Backlog backlog;
    HW_ASSIGN(awaited, mirror.wait(call.arguments, [&](const Json& report) { return backlog.is_copied(report); }));
  }
  HW_ASSIGN(const MirrorView view, awaited ? Result<MirrorView>(*awaited) : mirror.view());
  Json status = summary_of(call.name, view);
  status.add("partitions", partition_rows(view.report));
  for (const char* kind : {"groups", "connectors", "schemas", "acls", "inventory"}) status.add(kind, view.report[kind]);
  const bool has_problems = status.add("problems", problems_of(view)).size() > 0;
  status.add("notes", notes_of(view));
  for (const char* kind : {"problems", "notes"})
    for (Json& line : status.find(kind)->items()) line = tools::with_cluster_named(line.text(), call.arguments);
  if (services::wants_json(call.arguments)) {
    print_json(status);
  } else {
    print_status(std::move(status));
  }
  if (waits && !awaited) return failure("The mirror has not caught up in time.");
  return std::max(tools::end_well(), has_problems ? 1 : 0);
}

}  // namespace highwater::mirror_cli
