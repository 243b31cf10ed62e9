#include "cli/dispatch/tools.h"

#include <algorithm>
#include <array>
#include <csignal>

#include "cli/balance/balance.h"
#include "cli/commands/cli.h"
#include "cli/commands/tool_address.h"
#include "cli/debug/debug.h"
#include "cli/dispatch/all/run_class.h"
#include "cli/grow/grow.h"
#include "cli/kafka/acls/acls.h"
#include "cli/kafka/broker_api_versions/broker_api_versions.h"
#include "cli/kafka/client_metrics/client_metrics.h"
#include "cli/kafka/cluster/cluster.h"
#include "cli/kafka/configs/configs.h"
#include "cli/kafka/console_consumer/console_consumer.h"
#include "cli/kafka/console_producer/console_producer.h"
#include "cli/kafka/console_share_consumer/console_share_consumer.h"
#include "cli/kafka/consumer_groups/consumer_groups.h"
#include "cli/kafka/consumer_perf_test/consumer_perf.h"
#include "cli/kafka/delegation_tokens/delegation_tokens.h"
#include "cli/kafka/delete_records/delete_records.h"
#include "cli/kafka/dump_log/dump_log.h"
#include "cli/kafka/e2e_latency/e2e_latency.h"
#include "cli/kafka/features/features.h"
#include "cli/kafka/get_offsets/get_offsets.h"
#include "cli/kafka/groups/groups.h"
#include "cli/kafka/leader_election/leader_election.h"
#include "cli/kafka/log_dirs/log_dirs.h"
#include "cli/kafka/metadata_quorum/metadata_quorum.h"
#include "cli/kafka/metadata_shell/metadata_shell.h"
#include "cli/kafka/producer_perf_test/producer_perf.h"
#include "cli/kafka/reassign_partitions/reassign_partitions.h"
#include "cli/kafka/share_groups/share_groups.h"
#include "cli/kafka/streams_application_reset/application_reset.h"
#include "cli/kafka/streams_groups/streams_groups.h"
#include "cli/kafka/topics/topics.h"
#include "cli/kafka/transactions/transactions.h"
#include "cli/kafka/verifiable_consumer/verifiable_consumer.h"
#include "cli/kafka/verifiable_producer/verifiable_producer.h"
#include "cli/kafka/verifiable_share_consumer/verifiable_share_consumer.h"
#include "cli/restore/topic_restore.h"
#include "cli/spare/spare.h"
#include "cli/status/status.h"
#include "cli/tiered/tiered.h"
#include "cli/top/top.h"
#include "cli/verify/verify.h"
#include "common/program/launcher/service_verbs.h"

namespace highwater::tools {
namespace {

constexpr std::string_view prefix = "kafka-";

// Confluent's tools for records with schemas need the libraries of highwater-services.
constexpr std::array<std::string_view, 6> schema_verbs = {
    "avro-console-consumer",        "avro-console-producer",     "json-schema-console-consumer",
    "json-schema-console-producer", "protobuf-console-consumer", "protobuf-console-producer"};

template <std::size_t index>
constexpr Tool schema_tool(std::string_view meaning) {
  return {schema_verbs[index], meaning, [](std::span<const std::string> arguments) {
            return program::exec_services(schema_verbs[index], arguments);
          }};
}

constexpr std::array of_kafka = {
    Tool{"acls", "List, add and remove ACLs", run_acls},
    schema_tool<0>("Print Avro records as JSON"),
    schema_tool<1>("Write lines of JSON as Avro records"),
    Tool{"broker-api-versions", "List the API versions of each broker", run_broker_api_versions},
    Tool{"client-metrics", "Choose which metrics clients send to the brokers", run_client_metrics},
    Tool{"cluster", "Show the cluster ID, endpoints and API versions; unregister a node", run_cluster},
    Tool{"configs", "Show and change configurations of topics, brokers and groups, quotas, SCRAM credentials",
         run_configs},
    Tool{"console-consumer", "Print records", run_console_consumer},
    Tool{"console-producer", "Write lines of standard input to a topic", run_console_producer},
    Tool{"console-share-consumer", "Print records as a member of a share group", run_console_share_consumer},
    Tool{"consumer-groups", "Describe consumer groups and their lag; reset their offsets", run_consumer_groups},
    Tool{"consumer-perf-test", "Measure how fast records are read", run_consumer_perf_test},
    Tool{"delegation-tokens", "Create, renew, expire and describe delegation tokens", run_delegation_tokens},
    Tool{"delete-records", "Delete records below an offset", run_delete_records},
    Tool{"dump-log", "Print segments, indexes and producer snapshots", run_dump_log},
    Tool{"e2e-latency", "Measure how long a record takes from a producer to a consumer", run_e2e_latency},
    Tool{"features", "Show and change the features and the metadata version of a cluster", run_features},
    Tool{"get-offsets", "Look up partition offsets by timestamp", run_get_offsets},
    Tool{"groups", "List groups of every type", run_groups},
    schema_tool<2>("Print records that have a JSON schema"),
    schema_tool<3>("Write lines of JSON as records with a JSON schema"),
    Tool{"leader-election", "Run a preferred or unclean leader election", run_leader_election},
    Tool{"log-dirs", "Show the size of each partition, by log directory", run_log_dirs},
    Tool{"metadata-quorum", "Describe the metadata quorum; add and remove controllers", run_metadata_quorum},
    Tool{"metadata-shell", "Browse the metadata in a snapshot or log of a stopped node", run_metadata_shell},
    Tool{"producer-perf-test", "Measure how fast records are written", run_producer_perf_test},
    schema_tool<4>("Print Protobuf records as JSON"),
    schema_tool<5>("Write lines of JSON as Protobuf records"),
    Tool{"reassign-partitions", "Move replicas to other brokers and directories", run_reassign_partitions},
    Tool{"share-groups", "Describe share groups and their lag; reset their offsets", run_share_groups},
    Tool{"streams-application-reset", "Reset a Kafka Streams application to reprocess its input",
         run_streams_application_reset},
    Tool{"streams-groups", "Describe streams groups, their tasks and lag; reset their offsets", run_streams_groups},
    Tool{"topics", "List, create, describe, alter and delete topics", run_topics},
    Tool{"transactions", "List and describe transactions; abort hanging ones", run_transactions},
    Tool{"verifiable-consumer", "Consume records and report events as JSON lines", run_verifiable_consumer},
    Tool{"verifiable-producer", "Produce increasing numbers and report events as JSON lines", run_verifiable_producer},
    Tool{"verifiable-share-consumer", "Consume records in a share group and report events as JSON lines",
         run_verifiable_share_consumer},
};

// A restore reads the broker's files, which the module of the short commands does not know.
int run_any_topic_command(std::span<const std::string> words) {
  return !words.empty() && words.front() == "restore" ? run_topic_restore(words.subspan(1)) : run_topic(words);
}

constexpr std::array cli_verbs = {
    Tool{"topic", "List, show, create, alter, delete and restore topics", run_any_topic_command},
    Tool{"produce", "Write each line of standard input as a record", run_produce},
    Tool{"consume", "Print the records of a topic", run_consume},
    Tool{"group", "List, show, reset and delete consumer groups", run_group},
    Tool{"acl", "List, change, explain and check ACLs", run_acl},
    Tool{"profile", "Save the addresses and login of a cluster for all commands", run_profile},
    Tool{"verify", "Compare the replicas of a topic", run_verify},
    Tool{"balance", "Spread replicas and leaders evenly, or drain a broker", run_balance},
    Tool{"grow", "Add the voters and replicas that a new or expanded cluster lacks", run_grow},
    Tool{"status", "Check the health of a cluster", run_status},
    Tool{"spare", "Wait until a node can be stopped without an outage", run_spare},
    Tool{"top", "Show the busiest clients and slow requests", run_top},
    Tool{"debug", "Write an archive for a bug report", run_debug},
    Tool{"tiered", "Verify the remote store of tiered topics, or restore from it", run_tiered},
};

// Null if there is no such tool.
const Tool* prepare_tool(std::span<const Tool> among, std::string_view verb) {
  const auto found = std::ranges::find(among, verb, &Tool::verb);
  if (found == among.end()) return nullptr;
  std::signal(SIGPIPE, SIG_IGN);  // `kafka-topics --list | head -1` is no failure
  return &*found;
}

}  // namespace

std::span<const Tool> short_verbs() { return cli_verbs; }
std::span<const Tool> kafka_tools() { return of_kafka; }

std::optional<int> run_verb(std::string_view verb, std::span<const std::string> arguments) {
  if (const Tool* tool = prepare_tool(cli_verbs, verb)) return tool->run(arguments);
  if (const Tool* tool = prepare_tool(of_kafka, verb)) return run_with_address(verb, tool->run, arguments);
  return std::nullopt;
}

std::optional<int> run_called(std::string_view program, std::span<const std::string> arguments) {
  program.remove_prefix(program.rfind('/') + 1);
  if (program.ends_with(".sh")) program.remove_suffix(3);
  if (!program.starts_with(prefix)) return std::nullopt;
  if (program == "kafka-run-class") return run_class(arguments);
  if (const Tool* tool = prepare_tool(of_kafka, program.substr(prefix.size()))) return tool->run(arguments);
  return std::nullopt;
}

}  // namespace highwater::tools
