#include "cli/kafka/delete_records/delete_records.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>

#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/json_file.h"
#include "toolkit/framework/text_file.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {
namespace {

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"offset-json-file", Takes::text, "file",
               "REQUIRED: a JSON file with the offsets: {\"version\": 1, \"partitions\": [{\"topic\": \"a\", "
               "\"partition\": 0, \"offset\": 5}]}"},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
};

constexpr std::string_view purpose_text =
    "This tool helps to delete records of the given partitions down to the specified offset.";

using Wanted = std::map<PartitionName, Offset>;

Outcome<Wanted> parse_offsets(const std::string& text, const std::string& path) {
  Outcome<JsonFile> json = JsonFile::parse(text, path);
  if (!json) return std::unexpected(json.error());
  json->check_version();
  json->check_members(json->root(), {"version", "partitions"});
  Wanted wanted;
  std::vector<std::string> twice;
  for (const JsonValue& one : json->list(json->field(json->root(), "partitions"))) {
    json->check_members(one, {"topic", "partition", "offset"});
    const PartitionName name{json->text(json->field(one, "topic")), json->int32(json->field(one, "partition"))};
    if (!wanted.emplace(name, json->int64(json->field(one, "offset"))).second) twice.push_back(name.text());
  }
  if (!json->status()) return std::unexpected(json->status().error());
  if (!twice.empty())
    return thrown("org.apache.kafka.tools.AdminCommandFailedException",
                  fmt::format("Offset json file contains duplicate topic partitions: {}", fmt::join(twice, ",")));
  return wanted;
}

Outcome<void> work(const Options& options) {
  const Outcome<Connection> connection = read_connection(options);
  if (!connection) return std::unexpected(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  const auto path = options.text("offset-json-file");
  if (!path) return std::unexpected(path.error());
  const Outcome<std::string> text = read_whole_file(**path);
  if (!text) return std::unexpected(text.error());
  const Outcome<Wanted> wanted = parse_offsets(*text, **path);
  if (!wanted) return std::unexpected(wanted.error());
  say("Executing records delete operation\n");
  const auto results = (*session)->wait(admin::delete_records((*session)->admin(), *wanted, admin::Leaderless::fail));
  say("Records delete operation completed:\n");
  for (const auto& [partition, log_start] : results) {
    if (log_start) {
      say("partition: {}\tlow_watermark: {}\n", partition.text(), *log_start);
    } else {
      const std::string_view call = log_start.error().node == no_node ? "deleteRecords(api=METADATA)" : "deleteRecords";
      say("partition: {}\terror: {}\n", partition.text(), (*session)->refusal(log_start.error(), call).as_thrown());
    }
  }
  return {};
}

}  // namespace

int run_delete_records(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_thrown(options.error());
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const auto given = need(*options, {"bootstrap-server", "offset-json-file"}); !given)
    return tell_usage(option_rules, given.error().text);
  const Outcome<void> done = work(*options);
  return done ? success : tell_thrown(done.error());
}

}  // namespace highwater::tools
