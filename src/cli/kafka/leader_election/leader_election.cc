#include "cli/kafka/leader_election/leader_election.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "client/admin/replicas.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/json_file.h"
#include "toolkit/framework/text_file.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"admin.config", Takes::text, "file", "The former name of --command-config."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"path-to-json-file", Takes::text, "file",
               "A JSON file with the partitions: {\"partitions\": [{\"topic\": \"a\", \"partition\": 0}]}"},
    OptionRule{"topic", Takes::text, "name", "The topic of the partition given by --partition."},
    OptionRule{"partition", Takes::integer, "number", "The partition of --topic."},
    OptionRule{"all-topic-partitions", Takes::nothing, "", "All partitions that are eligible for the election."},
    OptionRule{"election-type", Takes::text, "type",
               "REQUIRED: preferred, to elect the preferred replica; or unclean, to elect any replica of a partition "
               "without a leader, which may lose records."},
};

constexpr std::string_view purpose_text =
    "This tool attempts to elect a new leader for a set of topic partitions. The type of elections supported are "
    "preferred replicas and unclean replicas.";
constexpr std::string_view failed_type = "org.apache.kafka.tools.AdminCommandFailedException";
constexpr std::string_view operation_type = "org.apache.kafka.tools.AdminOperationException";
constexpr std::array<std::string_view, 2> election_types = {"PREFERRED", "UNCLEAN"};  // by number on the wire
constexpr std::int32_t election_timeout_ms = 30'000;

std::unexpected<Refusal> refused(std::string text) { return thrown(std::string(failed_type), std::move(text)); }

Outcome<void> check_options(const Options& options) {
  std::vector<std::string_view> missing;
  for (const std::string_view name : {"bootstrap-server", "election-type"})
    if (!options.has(name)) missing.push_back(name);
  if (!missing.empty()) return refused(fmt::format("Missing required option(s): {}", fmt::join(missing, ", ")));
  if (auto alone = exclude(options, "admin.config", {"command-config"}); !alone) return alone;
  if (options.count({"topic", "all-topic-partitions", "path-to-json-file"}) != 1)
    return refused(
        "One and only one of the following options is required: topic, all-topic-partitions, path-to-json-file");
  if (options.has("topic") && !options.has("partition")) return refused("Missing required option(s): partition");
  if (!options.has("topic") && options.has("partition"))
    return refused("Option partition is only allowed if topic is used");
  return {};
}

Outcome<std::int8_t> read_type(const Options& options) {
  const auto text = options.text("election-type");
  if (!text) return std::unexpected(text.error());
  for (std::size_t number = 0; number < election_types.size(); ++number)
    if (lower_case(std::string(election_types[number])) == lower_case(**text)) return static_cast<std::int8_t>(number);
  return thrown("joptsimple.OptionArgumentConversionException",
                fmt::format("Cannot parse argument '{}' of option election-type", **text),
                {.type = "joptsimple.ValueConversionException",
                 .text = fmt::format("Value [{}] is not one of [[PREFERRED,UNCLEAN]]", **text)});
}

Outcome<PartitionNames> read_file(const std::string& path) {
  const Outcome<std::string> text = read_whole_file(path);
  if (!text) return std::unexpected(at_run_time(text.error()));
  Outcome<JsonFile> json = JsonFile::parse(*text, path);
  if (!json) return std::unexpected(json.error());
  json->check_members(json->root(), {"version", "partitions"});
  PartitionNames partitions;
  std::vector<std::string> twice;
  for (const JsonValue& one : json->list(json->field(json->root(), "partitions"))) {
    // The file of a reassignment often serves for the elections after it.
    json->check_members(one, {"topic", "partition", "replicas", "log_dirs"});
    const PartitionName name{json->text(json->field(one, "topic")), json->int32(json->field(one, "partition"))};
    if (!partitions.insert(name).second && !holds(twice, name.text())) twice.push_back(name.text());
  }
  if (!json->status()) return std::unexpected(json->status().error());
  if (twice.empty()) return partitions;
  return thrown(std::string(operation_type),
                fmt::format("Replica election data contains duplicate partitions: [{}]", fmt::join(twice, ", ")));
}

// Nothing: all partitions.
Outcome<std::optional<PartitionNames>> read_partitions(const Options& options) {
  if (options.has("all-topic-partitions")) return std::nullopt;
  if (options.has("path-to-json-file")) {
    Outcome<PartitionNames> partitions = read_file(options.values("path-to-json-file").front());
    if (!partitions) return std::unexpected(partitions.error());
    return std::move(*partitions);
  }
  const auto topic = options.text("topic");
  const auto partition = options.integer("partition");
  if (!topic) return std::unexpected(topic.error());
  if (!partition) return std::unexpected(partition.error());
  return PartitionNames{{**topic, **partition}};
}

std::string names_of(const PartitionNames& partitions) {
  std::vector<std::string> names;
  for (const PartitionName& partition : partitions) names.push_back(partition.text());
  return fmt::format("{}", fmt::join(names, ", "));
}

// Why nothing was tried, as Apache's tool tells it.
std::unexpected<Refusal> not_tried(const Refusal& why) {
  const bool late = why.type.ends_with(".TimeoutException");
  if (!late && why.code != api::ErrorCode::cluster_authorization_failed)
    return std::unexpected(at_run_time(in_execution(why)));
  const std::string text = late ? "Timeout waiting for election results" : "Not authorized to perform leader election";
  say("{}\n", text);
  return late ? thrown(std::string(failed_type), text, why) : thrown(std::string(failed_type), text);
}

Outcome<void> elect(Session& session, std::int8_t type, const std::optional<PartitionNames>& partitions) {
  const auto results = session.call(
      "electLeaders", admin::elect_leaders(session.admin(), static_cast<admin::ElectionType>(type), partitions));
  if (!results) return not_tried(results.error());
  PartitionNames elected, unneeded;
  std::map<PartitionName, Refusal> refusals;
  for (const auto& [partition, status] : *results) {
    if (status) {
      elected.insert(partition);
    } else if (status.error().is(api::ErrorCode::election_not_needed)) {
      unneeded.insert(partition);
    } else {
      refusals.emplace(partition, session.refusal(status.error(), "electLeaders"));
    }
  }
  const std::string_view type_name = election_types[static_cast<std::size_t>(type)];
  if (!elected.empty())
    say("Successfully completed leader election ({}) for partitions {}\n", type_name, names_of(elected));
  if (!unneeded.empty()) say("Valid replica already elected for partitions {}\n", names_of(unneeded));
  if (refusals.empty()) return {};
  std::string suppressed;
  for (const auto& [partition, refusal] : refusals) {
    say("Error completing leader election ({}) for partition: {}: {}\n", type_name, partition.text(),
        refusal.as_thrown());
    suppressed += fmt::format("\n\tSuppressed: {}", refusal.as_thrown());
  }
  Refusal all = refused(fmt::format("{} replica(s) could not be elected", refusals.size())).error();
  all.suppressed = std::move(suppressed);
  return std::unexpected(std::move(all));
}

Outcome<void> work(const Options& options) {
  const Outcome<std::int8_t> type = read_type(options);
  if (!type) return std::unexpected(type.error());
  const auto partitions = read_partitions(options);
  if (!partitions) return std::unexpected(partitions.error());
  Outcome<Connection> connection = read_connection(options);
  if (!connection) return std::unexpected(connection.error());
  if (options.has("admin.config")) {
    say("Option --admin.config has been deprecated and will be removed in a future version. Use --command-config "
        "instead.\n");
    Outcome<Properties> properties = read_command_config(options.values("admin.config").front());
    if (!properties) return std::unexpected(properties.error());
    connection->properties = std::move(*properties);
  }
  connection->properties.try_emplace("default.api.timeout.ms", std::to_string(election_timeout_ms));
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  return elect(**session, *type, *partitions);
}

}  // namespace

int run_leader_election(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_thrown(options.error());
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  Outcome<void> done = check_options(*options);
  if (done) done = work(*options);
  return done ? success : tell_refusal(option_rules, done.error());
}

}  // namespace highwater::tools
