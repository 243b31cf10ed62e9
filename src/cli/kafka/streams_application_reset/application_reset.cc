#include "cli/kafka/streams_application_reset/application_reset.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "cli/kafka/consumer_groups/group_options.h"
#include "cli/kafka/streams_application_reset/input_offsets.h"
#include "cli/kafka/streams_groups/internal_topics.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"application-id", Takes::text, "id", "REQUIRED: the application.id of the application."},
    OptionRule{"bootstrap-server", Takes::text, "host:port", "The brokers to connect to (default: localhost:9092)."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"config-file", Takes::text, "file", "The former name of --command-config."},
    OptionRule{"input-topics", Takes::text, "a,b", "The topics whose offsets are reset."},
    OptionRule{"intermediate-topics", Takes::text, "a,b", "Deprecated: topics whose offsets are set to the end."},
    OptionRule{"internal-topics", Takes::text, "a,b",
               "Delete only these internal topics, which must be among those that --dry-run lists."},
    OptionRule{"to-offset", Takes::long_integer, "offset", "Reset to this offset."},
    OptionRule{"to-datetime", Takes::text, "2026-01-31T12:00:00.000",
               "Reset to the first record at or after this time."},
    OptionRule{"by-duration", Takes::text, "PnDTnHnMnS", "Reset to the first record within this duration before now."},
    OptionRule{"to-earliest", Takes::nothing, "", "Reset to the beginning (the default)."},
    OptionRule{"to-latest", Takes::nothing, "", "Reset to the end."},
    OptionRule{"from-file", Takes::text, "file", "Reset to the offsets of a CSV file: topic,partition,offset."},
    OptionRule{"shift-by", Takes::long_integer, "number",
               "Shift the offsets by this many records, backwards if negative."},
    OptionRule{"force", Takes::nothing, "",
               "Remove members whose sessions have not ended. Stop the application first."},
    OptionRule{"dry-run", Takes::nothing, "", "Show what would be done, and change nothing."},
};

constexpr std::string_view purpose_text =
    "This tool lets a stopped Kafka Streams application process its input again: it resets the offsets of the input "
    "topics and permanently deletes the internal topics. Try --dry-run first. Output topics are kept, and you must "
    "delete the local state of every instance yourself.";

using Names = std::vector<std::string>;

struct Application {
  std::string id;
  Names inputs;
  Names intermediates;
  Catalog catalog;
};

Names listed_topics(const Options& options, std::string_view option) {
  Names topics;
  for (const std::string& value : options.values(option))
    for (const std::string_view topic : split(value, ','))
      if (!topic.empty()) topics.emplace_back(topic);
  return topics;
}

Outcome<std::unique_ptr<Session>> open_reset_session(const Options& options) {
  if (options.has("config-file"))
    say("Option --config-file has been deprecated and will be removed in a future version. Use --command-config "
        "instead.\n");
  const auto servers = options.text("bootstrap-server");
  const auto path = options.text(options.has("config-file") ? "config-file" : "command-config");
  if (!servers) return std::unexpected(servers.error());
  if (!path) return std::unexpected(path.error());
  Outcome<Properties> properties = read_command_config(*path);
  if (!properties) return std::unexpected(properties.error());
  return Session::open({.servers = servers->value_or("localhost:9092"), .properties = std::move(*properties)});
}

std::unexpected<Refusal> still_active(std::string_view kind, const std::string& id, const auto& members,
                                      std::string_view advice) {
  Names texts;
  for (const auto& member : members)
    texts.push_back(fmt::format("(memberId={}, clientId={}, host={})", member.id, member.client_id, member.host));
  return thrown(
      "java.lang.IllegalStateException",
      shown(fmt::format("{} group '{}' is still active and has following members: [{}]. Make sure to stop all "
                        "running application instances before running the reset tool.{}",
                        kind, id, fmt::join(texts, ", "), advice)));
}

// Apache's tool overlooks the members of a streams group, and would delete the topics of a running application.
Outcome<void> ensure_inactive(Session& session, const Options& options, const std::string& id) {
  const Outcome<GroupDescription> group = describe_group(session, id);
  if (!group && group.error().code != api::ErrorCode::group_id_not_found)
    return std::unexpected(in_execution(group.error()));
  if (!group) {
    const auto streams = session.wait(admin::describe_streams_group(session.admin(), id));
    if (streams && !streams->members.empty()) return still_active("Streams", id, streams->members, "");
    return {};
  }
  if (group->members.empty()) return {};
  if (!options.has("force"))
    return still_active("Consumer", id, group->members,
                        " You can use option '--force' to remove active members from the group.");
  say("Force deleting all active members in the group: {}\n", shown(id));
  if (options.has("dry-run")) return {};
  return in_execution(session.call("leaveGroup", admin::remove_members(session.admin(), id, group->members)));
}

// Prints the topics that do not exist, and returns whether there are none.
bool all_found(const Catalog& catalog, const Names& topics, std::string_view kind, std::string_view label) {
  Names missing = topics;
  std::erase_if(missing, [&catalog](const std::string& topic) { return catalog.topics.contains(topic); });
  if (!missing.empty()) say("Following {} topics are not found, skipping them\n", kind);
  for (const std::string& topic : missing) say("{}{}\n", label, shown(topic));
  return missing.empty();
}

PartitionNames partitions_in(const Catalog& catalog, const Names& topics) {
  PartitionNames partitions;
  for (const std::string& name : topics)
    if (const auto topic = catalog.topics.find(name); topic != catalog.topics.end())
      for (const auto& [index, leader] : topic->second.leaders) partitions.insert({name, index});
  return partitions;
}

Outcome<void> move_offsets(Session& session, const Options& options, const Application& application) {
  const PartitionNames inputs = partitions_in(application.catalog, application.inputs);
  PartitionNames intermediates = partitions_in(application.catalog, application.intermediates);
  std::erase_if(intermediates, [&inputs](const PartitionName& partition) { return inputs.contains(partition); });
  if (inputs.empty() && intermediates.empty()) return {};
  Outcome<Offsets> offsets = ask_all_offsets(session, intermediates, OffsetTime::latest);
  if (!offsets) return std::unexpected(offsets.error());
  if (!inputs.empty()) {
    say("Following input topics offsets will be reset to (for consumer group {})\n", shown(application.id));
    const Outcome<Offsets> planned = plan_input_offsets(session, options, application.id, inputs);
    if (!planned) return std::unexpected(planned.error());
    for (const auto& [partition, offset] : *planned)
      say("Topic: {} Partition: {} Offset: {}\n", partition.topic, partition.index, offset);
    offsets->insert(planned->begin(), planned->end());
  }
  if (!intermediates.empty())
    say("Following intermediate topics offsets will be reset to end (for consumer group {})\n", shown(application.id));
  for (const PartitionName& partition : intermediates) say("Topic: {}\n", partition.topic);
  if (!options.has("dry-run")) {
    const auto results = session.wait(admin::alter_group_offsets(session.admin(), application.id, *offsets));
    if (auto status = session.check("alterConsumerGroupOffsets", results); !status) return status;
  }
  say("Done.\n");
  return {};
}

// Returns whether all topics exist.
Outcome<bool> reset_topics(Session& session, const Options& options, const Application& application) {
  const auto& [id, inputs, intermediates, catalog] = application;
  if (options.has("intermediate-topics"))
    say("WARN: `--intermediate-topics` is deprecated and will be removed in a future release\n");
  if (inputs.empty() && intermediates.empty()) say("No input or intermediate topics specified. Skipping seek.\n");
  if (!inputs.empty()) say("Reset-offsets for input topics [{}]\n", fmt::join(inputs, ", "));
  if (!intermediates.empty()) say("Seek-to-end for intermediate topics [{}]\n", fmt::join(intermediates, ", "));
  const bool has_inputs = all_found(catalog, inputs, "input", "Topic: ");
  const bool has_intermediates = all_found(catalog, intermediates, "intermediate", "Topic:");
  if (const auto moved = move_offsets(session, options, application); !moved) return std::unexpected(moved.error());
  return has_inputs && has_intermediates;
}

Outcome<Names> topics_to_delete(const Options& options, const Application& application) {
  Names inferred;
  for (const auto& [name, topic] : application.catalog.topics)
    if (is_named_as_internal(name, application.id) && !holds(application.inputs, name) &&
        !holds(application.intermediates, name))
      inferred.push_back(name);
  Names specified = listed_topics(options, "internal-topics");
  if (specified.empty()) return inferred;
  if (std::ranges::all_of(specified, [&inferred](const std::string& topic) { return holds(inferred, topic); }))
    return specified;
  return thrown(
      "java.lang.IllegalArgumentException",
      "Invalid topic specified in the --internal-topics option. Run --dry-run without it to list the internal "
      "topics that can be deleted.");
}

Outcome<void> delete_application_topics(Session& session, const Options& options, const Names& topics) {
  say("Deleting {} internal topics [{}]\n",
      listed_topics(options, "internal-topics").empty() ? "inferred" : "specified", fmt::join(topics, ", "));
  if (!options.has("dry-run")) {
    const auto results = session.wait(admin::delete_topics(session.admin(), {topics.begin(), topics.end()}));
    for (const auto& [topic, status] : results)
      if (!status)
        complain("ERROR: deleting topic {}\n{}\n", topic, session.refusal(status.error(), "deleteTopics").as_thrown());
    if (!admin::first_error(results))
      return thrown("java.lang.RuntimeException", "Encountered an error deleting one or more topics");
  }
  say("Done.\n");
  return {};
}

Outcome<int> reset_application(const Options& options) {
  const auto id = options.text("application-id");
  if (!id) return std::unexpected(id.error());
  const auto opened = open_reset_session(options);
  if (!opened) return std::unexpected(opened.error());
  Session& session = **opened;
  Outcome<Catalog> catalog = ask_catalog(session);
  if (!catalog) return std::unexpected(in_execution(catalog.error()));
  const Application application{**id, listed_topics(options, "input-topics"),
                                listed_topics(options, "intermediate-topics"), std::move(*catalog)};
  // Checked before anything changes.
  const Outcome<Names> internal = topics_to_delete(options, application);
  if (!internal) return std::unexpected(internal.error());
  if (const auto inactive = ensure_inactive(session, options, **id); !inactive)
    return std::unexpected(inactive.error());
  if (options.has("dry-run"))
    say("----Dry run displays the actions which will be performed when running Streams Reset Tool----\n");
  const Outcome<bool> is_complete = reset_topics(session, options, application);
  if (!is_complete) return std::unexpected(is_complete.error());
  if (const auto deleted = delete_application_topics(session, options, *internal); !deleted)
    return std::unexpected(deleted.error());
  return *is_complete ? success : failed;
}

}  // namespace

int run_streams_application_reset(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_usage(option_rules, options.error().text);
  if (options->count({"help", "version", "application-id"}) == 0)
    return tell_usage(option_rules, "Missing required option(s) [application-id]");
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  Outcome<void> checked = check_one_scenario(*options);
  if (checked) checked = exclude(*options, "config-file", {"command-config"});
  if (!checked) return tell_refusal(option_rules, checked.error());
  const Outcome<int> status = reset_application(*options);
  if (status) return *status;
  complain("ERROR: {0}\n{0}\n", status.error().as_thrown());
  return failed;
}

}  // namespace highwater::tools
