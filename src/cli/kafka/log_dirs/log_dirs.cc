#include "cli/kafka/log_dirs/log_dirs.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <nlohmann/json.hpp>

#include "client/admin/log_dirs.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/catalog.h"

namespace highwater::tools {
namespace {

using Json = nlohmann::ordered_json;  // the order of Apache's tool

constexpr std::array option_rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: the brokers to connect to."},
    OptionRule{"command-config", Takes::text, "file", "A properties file for the admin client."},
    OptionRule{"describe", Takes::nothing, "", "REQUIRED: show the log directories."},
    OptionRule{"topic-list", Takes::text, "a,b", "Only these topics (default: all)."},
    OptionRule{"broker-list", Takes::text, "0,1", "Only these brokers (default: all)."},
};

constexpr std::string_view purpose_text = "This tool helps to query log directory usage on the specified brokers.";

Outcome<std::vector<std::string>> read_list(const Options& options, std::string_view name) {
  const auto text = options.text(name);
  if (!text) return std::unexpected(text.error());
  std::vector<std::string> words;
  const std::string list = text->value_or("");
  for (const std::string_view word : split(list, ','))
    if (!word.empty()) words.emplace_back(word);
  return words;
}

Outcome<std::set<NodeId>> read_brokers(const Options& options) {
  const auto words = read_list(options, "broker-list");
  if (!words) return std::unexpected(words.error());
  std::set<NodeId> brokers;
  for (const std::string& word : *words) {
    const auto number = whole_number<NodeId>(word);
    if (!number) return thrown("java.lang.NumberFormatException", fmt::format("For input string: \"{}\"", word));
    brokers.insert(*number);
  }
  return brokers;
}

// Bytes that are no UTF-8 become a replacement character: the output stays JSON.
std::string dump(const Json& json) { return json.dump(-1, ' ', false, Json::error_handler_t::replace); }

Outcome<Json> ask_broker(Session& session, NodeId broker, const std::vector<std::string>& topics) {
  const auto described = session.call("describeLogDirs", admin::describe_log_dirs(session.admin(), broker));
  if (!described) return std::unexpected(in_execution(described.error()));
  Json directories = Json::array();
  for (const admin::DescribedDirectory& directory : *described) {
    std::map<PartitionName, Json> partitions;
    for (const admin::DescribedLog& log : directory.logs) {
      if (!topics.empty() && !holds(topics, log.topic)) continue;
      const PartitionName partition{log.topic, log.partition};
      partitions[partition] = {{"partition", partition.text()},
                               {"size", log.size_bytes},
                               {"offsetLag", log.lag},
                               {"isFuture", log.place == admin::LogPlace::future}};
    }
    Json rows = Json::array();
    for (auto& [partition, row] : partitions) rows.push_back(std::move(row));
    const api::ErrorCode code = directory.code;
    const Json problem = code == api::ErrorCode::none ? Json(nullptr) : Json(refused_by_broker(code).type);
    directories.push_back({{"partitions", rows}, {"error", problem}, {"logDir", directory.path}});
  }
  return Json{{"broker", broker}, {"logDirs", directories}};
}

Outcome<void> print_directories(Session& session, const Options& options) {
  const auto topics = read_list(options, "topic-list");
  if (!topics) return std::unexpected(topics.error());
  const Outcome<Catalog> catalog = ask_brokers(session);
  if (!catalog) return std::unexpected(in_execution(catalog.error()));
  Outcome<std::set<NodeId>> brokers = read_brokers(options);
  if (!brokers) return std::unexpected(brokers.error());
  std::vector<NodeId> known, missing;
  for (const auto& [node, broker] : catalog->brokers) known.push_back(node);
  for (const NodeId broker : *brokers)
    if (!holds(known, broker)) missing.push_back(broker);
  if (!missing.empty())
    return terse(
        fmt::format("ERROR: The given brokers do not exist from --broker-list: {}. Current existent brokers: {}",
                    fmt::join(missing, ","), fmt::join(known, ",")));
  if (brokers->empty()) brokers->insert(known.begin(), known.end());
  say("Querying brokers for log directories information\n");
  Json all = Json::array();
  for (const NodeId broker : *brokers) {
    Outcome<Json> one = ask_broker(session, broker, *topics);
    if (!one) return std::unexpected(one.error());
    all.push_back(std::move(*one));
  }
  say("Received log directory information from brokers {}\n", fmt::join(*brokers, ","));
  say("{}\n", dump({{"brokers", all}, {"version", 1}}));
  return {};
}

}  // namespace

int run_log_dirs(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(option_rules, arguments);
  if (!options) return tell_thrown(options.error());
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const auto given = need(*options, {"bootstrap-server", "describe"}); !given)
    return tell_usage(option_rules, given.error().text);
  const Outcome<Connection> connection = read_connection(*options);
  if (!connection) return tell_thrown(connection.error());
  const auto session = Session::open(*connection);
  if (!session) return tell_thrown(session.error());
  const Outcome<void> done = print_directories(**session, *options);
  return done ? success : tell_thrown(done.error());
}

}  // namespace highwater::tools
