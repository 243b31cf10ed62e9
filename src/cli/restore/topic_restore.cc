#include "cli/restore/topic_restore.h"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "broker/node/process/remote_store.h"
#include "cli/commands/start_offsets.h"
#include "cli/restore/restore_steps.h"
#include "cli/tiered/commands.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/configs/tiering_settings.h"
#include "common/protocol/api/mirror.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"

namespace highwater::tools::topic_restore {
namespace {

constexpr int bad_store_configuration = 78;

constexpr std::array restore_rules = {
    ArgumentRule{"topic", "", Takes::text, Need::required, "The original name of the topic."},
    ArgumentRule{"--backup", "", Takes::text, Need::none,
                 "A backup of a broker that hosted the topic; can be repeated."},
    ArgumentRule{"--config", "-c", Takes::text, Need::none,
                 "A broker's server.properties: also read the remote store that it names."},
    ArgumentRule{"--override", "", Takes::text, Need::none,
                 "KEY=VALUE that overrides a setting of the --config file; can be repeated."},
    ArgumentRule{"--from-prefix", "", Takes::text, Need::none,
                 "The key prefix of the original cluster in the remote store, if it differs."},
    ArgumentRule{"--topic-id", "", Takes::text, Need::none, "The original topic ID, if several topics had this name."},
    ArgumentRule{"--to", "", Takes::text, Need::none, "Restore the topic under this name."},
    ArgumentRule{"--partition", "", Takes::integer, Need::none, "Only this partition; can be repeated."},
    ArgumentRule{
        "--until", "", Takes::text, Need::none,
        "Restore only records before a time, such as 2026-01-31T09:00:00+01:00, or older than an age, such as 2h."},
    ArgumentRule{"--replication-factor", "", Takes::short_integer, Need::none,
                 "The replication factor (default: that of the original topic)."},
    ArgumentRule{"--set", "", Takes::text, Need::none, "KEY=VALUE, a setting of the created topic; can be repeated."},
    ArgumentRule{"--skip-offsets", "", Takes::long_integer, Need::none,
                 "The number of offsets to leave unused after the restored records (default: 1000000000; with "
                 "--to, 0)."},
    ArgumentRule{"--skip-active-groups", "", Takes::nothing, Need::none,
                 "Skip the offsets of groups that have members."},
    ArgumentRule{"--accept-loss", "", Takes::nothing, Need::none,
                 "Restore even if some offsets are missing from all backups and the remote store."},
    ArgumentRule{"--accept-expiry", "", Takes::nothing, Need::none,
                 "Restore even if retention deletes some of the restored records at once."},
    ArgumentRule{"--dry-run", "", Takes::nothing, Need::none,
                 "Change nothing; print where each offset range would be restored from, and which are lost."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr ProgramRule restore_program{"highwater topic restore",
                                      "Copies a topic from backups or the remote store into a running cluster.\n"
                                      "highwater topic restore orders --backup backups/monday --dry-run",
                                      restore_rules,
                                      {}};

Result<TopicOptions> read_topic_options(const Arguments& arguments, WallTime now) {
  const std::string topic = arguments.text("topic").value_or("");
  const std::string target = arguments.text("--to").value_or(topic);
  // No reader has a position under another name.
  HW_ASSIGN(const tiered::CreationOptions creation,
            tiered::read_creation_options(arguments, target == topic ? tiered::default_skipped_offsets : 0));
  TopicOptions options{creation, topic, target};
  if (const auto text = arguments.text("--topic-id")) {
    options.topic_id = Uuid::from_text(*text);
    if (!options.topic_id.has_value()) return failure(fmt::format("'{}' is not a topic id", *text));
  }
  for (const std::string& text : arguments.values("--partition")) {
    const std::int32_t index = whole_number<std::int32_t>(text).value_or(-1);
    if (index < 0) return failure(fmt::format("'{}' is not a partition", text));
    options.partitions.insert(index);
  }
  if (const auto text = arguments.text("--until")) {
    const auto time = parse_start_time(*text, now.ms);
    if (!time)
      return failure(fmt::format(
          "--until takes a time such as 2026-01-31T09:00:00+01:00, an age such as 15m, 2h or 7d, or milliseconds since "
          "1970, not '{}'",
          *text));
    options.until_ms = *time;
  }
  if (options.settings.contains(api::mirror_topic_key))
    return failure(fmt::format("--set cannot change {}", api::mirror_topic_key));
  options.skips_active_groups = arguments.has("--skip-active-groups");
  return options;
}

struct StoreAccess {
  engine::RemoteStorageDeps deps;
  configs::ObjectFormatSettings format;
};

// Nothing if only backups are read.
Result<std::optional<StoreAccess>> open_store(const Arguments& arguments) {
  HW_ASSIGN(const configs::ConfigMap keys, tiered::read_store_keys(arguments));
  if (configs::has_tiered_storage(keys)) {
    HW_ASSIGN(const auto settings, configs::resolve_tiering_settings(keys));
    HW_ASSIGN(auto deps, node::open_remote_store(keys, 1));
    return StoreAccess{std::move(deps), settings.format};
  }
  if (!arguments.has("--backup") || arguments.has("--from-prefix"))
    return failure(
        "No remote store is configured. Specify a broker's properties file with -c, or a backup with --backup");
  if (arguments.has("--config") || arguments.has("--override"))
    complain("No remote store is configured, so only the backups are read.\n");
  return std::nullopt;
}

void print_failure(std::string_view text) {
  complain("{}{}\n", printable(text), text.ends_with('.') || text.ends_with('?') ? "" : ".");
}

void print_report(const TopicReport& report, const TopicOptions& options, const Arguments& arguments, Output output) {
  using Row = nlohmann::ordered_json;
  std::vector<Row> rows;
  std::string lines;
  if (report.refusal.has_value()) complain("Nothing is restored. The plan is shown below, followed by the reason.\n");
  for (const PartitionReport& partition : report.partitions) {
    const bool is_empty = partition.start >= partition.end;
    Row& row = rows.emplace_back(Row{{"topic", options.target},
                                     {"partition", partition.index},
                                     {"result", partition.result},
                                     {"first_offset", is_empty ? Row() : Row(partition.start)},
                                     {"last_offset", is_empty ? Row() : Row(partition.end - 1)},
                                     {"records", partition.records}});
    if (output == Output::json) row["notes"] = partition.notes;
    for (const std::string& note : partition.notes)
      lines += printable(fmt::format("{}-{}: {}", options.target, partition.index, note)) + '\n';
  }
  write_out(rows_text(rows, output));
  if (output == Output::table && !lines.empty()) write_out('\n' + lines);
  flush_out();
  for (const std::string& note : report.notes)
    print_failure(fmt::format("Topic '{}': {}", options.topic, with_cluster_named(note, arguments)));
  if (report.is_written) tiered::print_skipped_offsets(options);
  if (options.is_dry_run) complain("This was a dry run; nothing was changed.\n");
}

Result<int> restore_from(const Arguments& arguments, const Target& target, tiered::Bucket* bucket) {
  Session& session = *target.session;
  HW_ASSIGN(const TopicOptions options, read_topic_options(arguments, session.reactor().wall_now()));
  Sources sources{session, {}, bucket};
  HW_ASSIGN(sources.backups, open_backups(session, arguments.values("--backup")));
  if (bucket != nullptr) sources.prefix = arguments.text("--from-prefix").value_or(bucket->prefix());
  const Result<TopicReport> report = restore_topic(sources, options);
  if (report) print_report(*report, options, arguments, target.output);
  if (report && !report->refusal.has_value()) return end_well();
  return failure(
      fmt::format("Topic '{}' is not restored: {}", options.topic, report ? *report->refusal : report.error().text));
}

}  // namespace
}  // namespace highwater::tools::topic_restore

namespace highwater::tools {

int run_topic_restore(std::span<const std::string> words) {
  const auto arguments = Arguments::read(topic_restore::restore_program, words);
  if (!arguments) return tell_person(topic_restore::restore_program, arguments.error());
  const auto store = topic_restore::open_store(*arguments);
  if (!store) {
    topic_restore::print_failure(store.error().text);
    return topic_restore::bad_store_configuration;
  }
  const Outcome<Target> target = open_target(*arguments);
  if (!target) return tell_person(target.error());
  std::optional<engine::RemoteStorage> storage;
  std::optional<tiered::Bucket> bucket;
  if (store->has_value()) {
    storage.emplace(target->session->reactor(), (*store)->deps, (*store)->format, 1);
    bucket.emplace(*target->session, *storage, (*store)->format);
  }
  const Result<int> status = topic_restore::restore_from(*arguments, *target, bucket ? &*bucket : nullptr);
  if (!status) topic_restore::print_failure(status.error().text);
  return status.value_or(1);
}

}  // namespace highwater::tools
