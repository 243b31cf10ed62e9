// `pause`, `resume`, `promote`, `failover`, `hand-over` and `delete`. The task does the work, so it goes on if the
// command ends.
#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "mirror/cli/dry_run.h"
#include "mirror/cli/listing.h"
#include "mirror/cli/mirror.h"
#include "mirror/cli/output.h"
#include "mirror/cli/partition_comparison.h"
#include "serde/datetime/calendar.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/words.h"
#include "toolkit/service_client/confirmation.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::mirror_cli {
namespace {

using Condition = std::function<bool(const Json& report)>;

Result<Json> await_report(const Invocation& call, const Mirror& mirror, const Condition& is_done) {
  HW_ASSIGN(auto view, mirror.wait(call.arguments, is_done));
  if (!view)
    return failure(fmt::format(
        "Timed out, but the request is still in effect. Follow it with highwater mirror status {}{}.", call.name,
        call.arguments.command() == "promote" ? ", or cancel it with the 'resume' subcommand" : ""));
  if (view->has_failed()) return failure(view->message);
  return std::move(view->report);
}

Json state_keys(std::string_view state) {
  return Json::object({{"mirror.state", state}, {"mirror.state.topics", {}}, {"mirror.state.others", {}}});
}

Result<void> refuse_ended(const Invocation& call, const MirrorView& view) {
  if (!has_ended(view.report)) return {};
  return failure(fmt::format("Mirror '{}' is {} and no longer copies records.", call.name,
                             view.state == "promoted" ? "promoted" : "failed over"));
}

// Returns the entries of mirror.accept.loss.
Result<std::string> confirm_loss(const Invocation& call, const Mirror& mirror, const Json& report) {
  std::string entries = mirror.config()["mirror.accept.loss"].text();
  std::size_t partitions = 0;
  for (const Json& topic : report["topics"].items()) {
    for (const Json& partition : topic["partitions"].items()) {
      if (partition["accept"].is_null()) continue;
      print_warnings({partition_name(topic, partition) + ": " +
                      tools::with_cluster_named(partition["error"].text(), call.arguments)});
      entries += (entries.empty() ? "" : ",") + partition["accept"].text();
      ++partitions;
    }
  }
  if (partitions == 0)
    return failure(fmt::format(
        "Mirror '{}' has no loss to accept: no partition has stopped because of missing source records.", call.name));
  HW_TRY(services::confirm(call.arguments, fmt::format("Copying of {} will continue without the missing source "
                                                       "records, and without any that the source has removed since.",
                                                       counted(partitions, "partition"))));
  return entries;
}

// The topics of --topic, or all.
class Selection {
 public:
  explicit Selection(const tools::Arguments& arguments) : names_(arguments.values("--topic")) {}

  bool is_all() const { return names_.empty(); }
  bool contains(const Json& topic) const { return is_all() || tools::holds(names_, topic["topic"].text()); }
  mirroring::TopicNames names() const { return {names_.begin(), names_.end()}; }
  Json pattern() const { return is_all() ? Json() : Json(topics_pattern(names_)); }

  Result<void> check(const Mirror& mirror) const {
    if (is_all()) return {};
    HW_ASSIGN(const Json report, mirror.report());
    std::set<std::string> known;
    for (const Json& topic : report["topics"].items())
      if (topic["state"].text() != "refused") known.insert(topic["topic"].text());
    for (const std::string& name : names_)
      if (!known.contains(name)) return failure(tools::unknown_name("mirrored topic", name, known).error().text);
    return {};
  }

  bool has_ended_in(const Json& report) const {
    if (is_all()) return has_ended(report);
    return std::ranges::all_of(names_, [&](const std::string& name) {
      return std::ranges::any_of(report["topics"].items(),
                                 [&](const Json& topic) { return topic["topic"].text() == name && has_ended(topic); });
    });
  }

 private:
  std::vector<std::string> names_;
};

// What the mirror returns to after a refusal, or when only some of its topics have ended.
Json keys_after_ending(const Json& config, const MirrorView& view) {
  const std::string& state = config["mirror.state"].text();
  // An earlier command may have been interrupted.
  const bool pauses_others =
      (state == "promote" || state == "failover") && config["mirror.state.others"].text() == "pause";
  if (view.state == "paused" || pauses_others) return state_keys("pause");
  if (state != "pause") return state_keys("mirror");
  Json keys = state_keys("pause");
  keys.set("mirror.state.topics", config["mirror.state.topics"]);
  return keys;
}

// Returns the final report. `state` is promote or failover.
Result<Json> end_topics(const Invocation& call, Mirror& mirror, const MirrorView& view, const Selection& selection,
                        std::string_view state) {
  const Json afterwards = keys_after_ending(mirror.config(), view);
  Json keys = state_keys(state);
  keys.set("mirror.state.topics", selection.pattern());
  if (!selection.is_all() && afterwards["mirror.state"].text() == "pause") keys.set("mirror.state.others", "pause");
  HW_TRY(mirror.change(std::move(keys)));
  HW_ASSIGN(Json report, await_report(call, mirror, [&](const Json& seen) {
              return !seen["refused"].is_null() || selection.has_ended_in(seen);
            }));
  const bool is_refused = !report["refused"].is_null();
  if (is_refused || !selection.is_all()) {
    HW_TRY(mirror.change(afterwards));
    static_cast<void>(mirror.wait(call.arguments, [](const Json& seen) { return seen["state"].text() != "checking"; }));
  }
  if (is_refused) return failure(report["refused"].text());
  return report;
}

Json end_row(const Json& topic, const Json& partition) {
  const auto end = partition["end"].as_int();
  const auto source_end = partition["source_end"].as_int();
  const auto seen_ms = partition["source_end_ms"].as_int();
  // After these faults, the source's offsets no longer count the same records.
  const std::string& fault = partition["fault"].text();
  const bool is_countable = end && source_end && fault != "recreated" && fault != "truncated";
  return Json::object({{"topic", topic["topic"]},
                       {"partition", partition["partition"]},
                       {"end", partition["end"]},
                       {"source_end", partition["source_end"]},
                       {"source_seen", seen_ms ? Json(datetime::format_iso_timestamp(*seen_ms) + 'Z') : Json()},
                       {"missing", is_countable ? Json(std::max<Offset>(0, *source_end - *end)) : Json()}});
}

// The new task knows only the source's ends and the faults that the old one had stored.
void add_earlier_findings(const Json& earlier, Json& report) {
  std::map<std::string, const Json*> known;
  for (const Json& topic : earlier["topics"].items())
    for (const Json& partition : topic["partitions"].items()) known[partition_name(topic, partition)] = &partition;
  for (Json& topic : report.find("topics")->items()) {
    if (!has_ended(topic) || !topic.contains("partitions")) continue;
    for (Json& partition : topic.find("partitions")->items()) {
      const auto found = known.find(partition_name(topic, partition));
      if (found == known.end()) continue;
      const Json& seen = *found->second;
      if (partition["fault"].is_null())
        for (const char* key : {"fault", "fault_offset"}) partition.set(key, seen[key]);
      const auto source_end = seen["source_end"].as_int();
      if (source_end < partition["end"].as_int() || source_end <= partition["source_end"].as_int()) continue;
      for (const char* key : {"source_end", "source_end_ms"}) partition.set(key, seen[key]);
    }
  }
}

// Returns 1 if something that matches was never copied, or is in conflict.
int print_ends(const Invocation& call, const Selection& selection, const Json& report) {
  Json rows = Json::array();
  Json notes = Json::array();
  bool is_complete = true;
  bool has_failed_over = false;
  std::size_t writable = 0;
  for (const Json& topic : report["topics"].items()) {
    if (!selection.contains(topic)) continue;
    if (!has_ended(topic)) {
      notes.push(fmt::format("{}: never copied: {}", topic["topic"].text(), topic["error"].text()));
      is_complete = false;
      continue;
    }
    if (!topic["error"].is_null()) {
      notes.push(fmt::format("{}: {}", topic["topic"].text(), topic["error"].text()));
      is_complete = false;
    } else {
      writable += topic["partitions"].size();
    }
    has_failed_over = has_failed_over || topic["state"].text() == "failed_over";
    for (const Json& partition : topic["partitions"].items()) {
      const Json& row = rows.push(end_row(topic, partition));
      const Offset end = row["end"].as_int().value_or(0);
      if (const Offset missing = row["missing"].as_int().value_or(0); missing > 0)
        notes.push(
            fmt::format("{}: {}: not copied", partition_name(topic, partition), offsets_text(end, end + missing - 1)));
      if (partition["checks_tombstones"].as_bool() == true)
        notes.push(partition_name(topic, partition) +
                   ": not yet checked for missed tombstones, so the copy may keep deleted keys");
      if (!partition["fault"].is_null())
        notes.push(fmt::format("{}: copying had stopped at offset {} ({})", partition_name(topic, partition),
                               partition["fault_offset"].text(), partition["fault"].text()));
      if (partition["fault"].text() == "recreated") {
        notes.push(partition_name(topic, partition) + ": no record of the source's new topic was copied");
        is_complete = false;
      }
    }
  }
  using enum mirroring::ItemState;
  is_complete = is_complete && inventory_lines(report, {pending, conflict}, selection.names()).empty();
  for (const std::string& line : copy_errors(report)) notes.push(line);
  for (const std::string& line : inventory_lines(report, {copied, pending, left_out, conflict}, selection.names()))
    notes.push(line);
  if (has_failed_over)
    notes.push(
        fmt::format("The source may have received more records after it was last reachable. When it is available "
                    "again, highwater mirror verify {} counts all missing records.",
                    call.name));
  if (services::wants_json(call.arguments)) {
    print_json(Json::object({{"name", call.name},
                             {"state", has_failed_over ? "failed_over" : "promoted"},
                             {"partitions", rows},
                             {"inventory", report["inventory"]},
                             {"notes", notes}}));
  } else {
    print_table(rows);
    print_line("");
    for (const Json& note : notes.items()) print_line(note.text());
    print_line(fmt::format("{} of mirror '{}' can now be written to.", counted(writable, "partition"), call.name));
  }
  return std::max(tools::end_well(), is_complete ? 0 : 1);
}

std::string failover_consequence(const MirrorView& view) {
  const std::string lag = view.report["lag"].is_null()
                              ? "The lag is unknown."
                              : fmt::format("The source is reachable, and the lag is {}; promote would lose nothing.",
                                            view.report["lag"].text());
  return "A failover ends mirroring permanently, without the records that are not yet copied. " + lag;
}

Result<int> switch_over(const Invocation& call, std::string_view state) {
  HW_ASSIGN(Mirror mirror, Mirror::open(call.worker, call.name));
  const Selection selection(call.arguments);
  HW_TRY(selection.check(mirror));
  HW_ASSIGN(const MirrorView view, mirror.view());
  if (call.arguments.has("--dry-run")) {
    HW_TRY(refuse_ended(call, view));
    return rehearse_promotion(call, mirror, selection.names());
  }
  if (selection.has_ended_in(view.report)) return print_ends(call, selection, view.report);
  if (state == "failover") HW_TRY(services::confirm(call.arguments, failover_consequence(view)));
  HW_ASSIGN(const MirrorView latest, mirror.view());
  HW_ASSIGN(Json report, end_topics(call, mirror, latest, selection, state));
  if (state == "failover") add_earlier_findings(latest.report, report);
  return print_ends(call, selection, report);
}

}  // namespace

Result<int> pause_mirror(const Invocation& call) {
  HW_ASSIGN(Mirror mirror, Mirror::open(call.worker, call.name));
  HW_ASSIGN(const MirrorView view, mirror.view());
  HW_TRY(refuse_ended(call, view));
  HW_TRY(mirror.change(state_keys("pause")));
  // The task that has this request writes no records, even while it waits for the source.
  HW_TRY(await_report(call, mirror, [](const Json& report) {
    return report["state"].text() != "checking" || !report["message"].is_null();
  }));
  return tell_done(call, "Paused");
}

Result<int> resume_mirror(const Invocation& call) {
  HW_ASSIGN(Mirror mirror, Mirror::open(call.worker, call.name));
  HW_ASSIGN(const MirrorView view, mirror.view());
  HW_TRY(refuse_ended(call, view));
  Json keys = state_keys("mirror");
  if (call.arguments.has("--accept-loss")) {
    HW_ASSIGN(const std::string entries, confirm_loss(call, mirror, view.report));
    keys.add("mirror.accept.loss", entries);
  }
  HW_TRY(mirror.change(std::move(keys)));
  HW_TRY(await_report(call, mirror, [](const Json& report) { return report["state"].text() != "checking"; }));
  return tell_done(call, "Resumed");
}

Result<int> promote_mirror(const Invocation& call) {
  for (const char* option : {"--source", "--source-server"})
    if (call.arguments.has(option) && !call.arguments.has("--dry-run"))
      return failure(fmt::format("{} applies only to --dry-run.", option));
  return switch_over(call, "promote");
}

Result<int> fail_over(const Invocation& call) { return switch_over(call, "failover"); }

Result<int> hand_mirror_over(const Invocation& call) {
  HW_TRY(Mirror::open(call.worker, call.name));
  const auto owner = call.arguments.text("--to");
  HW_ASSIGN(const Json result, call.worker.call("PUT", "/connectors/" + http::escape(call.name) + "/owner",
                                                owner ? Json::object({{"owner", *owner}}) : Json::object()));
  return tell_done(call, "Transferred", " to " + result["owner"].text());
}

Result<int> delete_mirror(const Invocation& call) {
  HW_ASSIGN(const Mirror mirror, Mirror::open(call.worker, call.name));
  HW_ASSIGN(const MirrorView view, mirror.view());
  HW_TRY(services::confirm(
      call.arguments,
      has_ended(view.report)
          ? "The topics are kept, but the mirror's final offsets, which verify and failback need, are deleted."
          : "Mirroring ends. Topics that are not promoted are kept and remain read-only."));
  HW_TRY(mirror.remove());
  return tell_done(call, "Deleted");
}

}  // namespace highwater::mirror_cli
