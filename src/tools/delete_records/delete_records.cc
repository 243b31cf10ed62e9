#include "tools/delete_records/delete_records.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <nlohmann/json.hpp>

#include "client/cluster/errors.h"
#include "protocol/messages/delete_records_request.h"
#include "protocol/messages/delete_records_response.h"
#include "tools/frame/console.h"
#include "tools/frame/endings.h"
#include "tools/frame/text_file.h"
#include "tools/questions/catalog.h"

namespace highwater::tools {
namespace {

constexpr std::array rules = {
    help_option,
    version_option,
    OptionRule{"bootstrap-server", Takes::text, "host:port", "REQUIRED: a server of the cluster, or several of them."},
    OptionRule{"offset-json-file", Takes::text, "file",
               "REQUIRED: {\"version\": 1, \"partitions\": [{\"topic\": \"a\", \"partition\": 0, \"offset\": 5}]}"},
    OptionRule{"command-config", Takes::text, "file", "Properties of the connection, as admin clients have them."},
};

constexpr std::string_view purpose =
    "This tool helps to delete records of the given partitions down to the specified offset.";
constexpr std::string_view operation_type = "org.apache.kafka.tools.AdminOperationException";
constexpr std::int32_t delete_timeout_ms = 30'000;

using Wanted = std::map<PartitionName, Offset>;
using Results = std::map<PartitionName, Outcome<Offset>>;

Outcome<Wanted> parse_offsets(const std::string& text) {
  const auto json = nlohmann::json::parse(text, nullptr, false);
  if (json.is_discarded() || !json.is_object())
    return thrown(std::string(operation_type), "The input string is not a valid JSON");
  if (const auto version = json.value("version", nlohmann::json(1)); version != 1)
    return thrown(std::string(operation_type), fmt::format("Not supported version field value {}", version.dump()));
  if (!json.contains("partitions")) return thrown(std::string(operation_type), "Missing partitions field");
  Wanted wanted;
  std::vector<std::string> twice;
  for (const auto& one : json["partitions"]) {
    const auto topic = one.find("topic"), partition = one.find("partition"), offset = one.find("offset");
    if (!one.is_object() || topic == one.end() || !topic->is_string() || partition == one.end() ||
        !partition->is_number_integer() || offset == one.end() || !offset->is_number_integer())
      return thrown("com.fasterxml.jackson.databind.JsonMappingException",
                    fmt::format("Each partition needs a topic, a partition and an offset: {}", one.dump()));
    const PartitionName name{topic->get<std::string>(), partition->get<std::int32_t>()};
    if (!wanted.emplace(name, offset->get<Offset>()).second) twice.push_back(name.text());
  }
  if (!twice.empty())
    return thrown("org.apache.kafka.tools.AdminCommandFailedException",
                  fmt::format("Offset json file contains duplicate topic partitions: {}", fmt::join(twice, ",")));
  return wanted;
}

void refuse(const Wanted& wanted, const Refusal& refusal, Results& results) {
  for (const auto& [partition, offset] : wanted) results.insert_or_assign(partition, std::unexpected(refusal));
}

void ask_leader(Session& session, NodeId leader, const Wanted& wanted, Results& results) {
  messages::DeleteRecordsRequest request;
  request.timeout_ms = delete_timeout_ms;
  for (const auto& [partition, offset] : wanted) {
    if (request.topics.empty() || !(request.topics.back().name == partition.topic))
      request.topics.emplace_back().name = wire::Text(partition.topic);
    request.topics.back().partitions.push_back({partition.index, offset});
  }
  const auto reply = session.ask_node<messages::DeleteRecordsResponse>(leader, request, "deleteRecords");
  if (!reply) return refuse(wanted, reply.error(), results);
  for (const auto& topic : reply->value.topics)
    for (const auto& [index, log_start, error] : topic.partitions) {
      const PartitionName partition{topic.name.str(), index};
      const api::ErrorCode code = api::error_from_wire(error);
      if (code == api::ErrorCode::none) {
        results.insert_or_assign(partition, log_start);
      } else {
        results.insert_or_assign(partition, std::unexpected(refused_by_broker(code)));
      }
    }
}

// Of each partition what became of it, also when no server answers.
Results delete_records(Session& session, Wanted wanted) {
  Results results;
  for (Attempts attempts = session.attempts(); !wanted.empty();) {
    std::set<std::string> topics;
    for (const auto& [partition, offset] : wanted) topics.insert(partition.topic);
    const Outcome<Catalog> catalog = ask_catalog(session, topics, "deleteRecords(api=METADATA)");
    if (!catalog) {
      refuse(wanted, catalog.error(), results);
      break;
    }
    std::map<NodeId, Wanted> by_leader;
    for (const auto& [partition, offset] : wanted) by_leader[catalog->leader(partition)][partition] = offset;
    for (const auto& [leader, theirs] : by_leader) {
      if (leader == no_node) {
        refuse(theirs, refused_by_broker(api::ErrorCode::unknown_topic_or_partition), results);
      } else {
        ask_leader(session, leader, theirs, results);
      }
    }
    std::erase_if(wanted, [&results](const auto& one) {
      const auto result = results.find(one.first);
      return result == results.end() || result->second || !client::asks_for_metadata(result->second.error().code);
    });
    if (!wanted.empty() && !attempts.again()) break;
  }
  return results;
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
  Outcome<Wanted> wanted = parse_offsets(*text);
  if (!wanted) return std::unexpected(wanted.error());
  say("Executing records delete operation\n");
  const Results results = delete_records(**session, std::move(*wanted));
  say("Records delete operation completed:\n");
  for (const auto& [partition, log_start] : results) {
    if (log_start) {
      say("partition: {}\tlow_watermark: {}\n", partition.text(), *log_start);
    } else {
      say("partition: {}\terror: {}\n", partition.text(), log_start.error().as_thrown());
    }
  }
  return {};
}

}  // namespace

int run_delete_records(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(rules, arguments);
  if (!options) return tell_thrown(options.error());
  if (const auto ended = help_or_version(*options, purpose)) return *ended;
  if (const auto given = need(*options, {"bootstrap-server", "offset-json-file"}); !given)
    return tell_usage(rules, given.error().text);
  const Outcome<void> done = work(*options);
  return done ? success : tell_thrown(done.error());
}

}  // namespace highwater::tools
