#include "cli/kafka/transactions/transactions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "cli/kafka/transactions/hanging.h"
#include "cli/kafka/transactions/producers.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/kafka_version.h"
#include "toolkit/framework/table.h"

namespace highwater::tools {
namespace {

constexpr std::array program_arguments = {
    ArgumentRule{"--version", "-v", Takes::nothing, Need::none, "Print the supported Kafka version."},
    ArgumentRule{"--command-config", "", Takes::text, Need::none, "A properties file for the admin client."},
    ArgumentRule{"--bootstrap-server", "", Takes::text, Need::required, "The broker to connect to."},
};
constexpr std::array list_arguments = {
    ArgumentRule{"--duration-filter", "", Takes::long_integer, Need::none,
                 "Only transactions that have been open for longer than this many ms."},
    ArgumentRule{"--transactional-id-pattern", "", Takes::text, Need::none,
                 "Only transactional IDs that match this regular expression."},
};
constexpr std::array describe_arguments = {
    ArgumentRule{"--transactional-id", "", Takes::text, Need::required, "The transactional ID."}};
constexpr std::array producers_arguments = {
    ArgumentRule{"--broker-id", "", Takes::integer, Need::none,
                 "The broker with the replica to query (default: the leader)."},
    ArgumentRule{"--topic", "", Takes::text, Need::required, "The topic."},
    ArgumentRule{"--partition", "", Takes::integer, Need::required, "The partition."},
};
constexpr std::array abort_arguments = {
    ArgumentRule{"--topic", "", Takes::text, Need::required, "The topic."},
    ArgumentRule{"--partition", "", Takes::integer, Need::required, "The partition."},
    ArgumentRule{"--start-offset", "", Takes::long_integer, Need::none, "The first offset of the transaction."},
    ArgumentRule{"--producer-id", "", Takes::long_integer, Need::none,
                 "The producer ID of the transaction, for brokers before Kafka 3.0."},
    ArgumentRule{"--producer-epoch", "", Takes::short_integer, Need::none, "The producer epoch, with --producer-id."},
    ArgumentRule{"--coordinator-epoch", "", Takes::integer, Need::none, "The coordinator epoch, with --producer-id."},
};
constexpr std::array hanging_arguments = {
    ArgumentRule{"--broker-id", "", Takes::integer, Need::none, "The broker to search."},
    ArgumentRule{"--max-transaction-timeout", "", Takes::integer, Need::none,
                 "The maximum transaction timeout in minutes (default: 15)."},
    ArgumentRule{"--topic", "", Takes::text, Need::none, "The topic to search."},
    ArgumentRule{"--partition", "", Takes::integer, Need::none, "The partition of --topic to search."},
};
constexpr std::array terminate_arguments = {
    ArgumentRule{"--transactionalId", "", Takes::text, Need::required, "The transactional ID."}};
constexpr std::array subcommands = {
    CommandRule{"list", "List transactions.", list_arguments},
    CommandRule{"describe", "Describe the transaction of a transactional id.", describe_arguments},
    CommandRule{"describe-producers", "Describe the active producers of a partition.", producers_arguments},
    CommandRule{"abort", "Abort a hanging transaction in a partition.", abort_arguments},
    CommandRule{"find-hanging", "Find hanging transactions.", hanging_arguments},
    CommandRule{"forceTerminateTransaction", "Terminate the current transaction of a transactional ID.",
                terminate_arguments},
};
constexpr ProgramRule program_rule{"kafka-transactions.sh",
                                   "Lists and describes transactions and producers, and aborts hanging transactions.",
                                   program_arguments, subcommands};

constexpr std::int64_t ms_a_minute = 60'000;
constexpr std::int32_t usual_timeout_minutes = 15;

std::string or_none(std::int64_t value) { return value < 0 ? "None" : std::to_string(value); }

// How Apache's tool tells what a broker refused.
std::unexpected<Refusal> failed_to(std::string_view what, const Refusal& refusal) {
  return terse(fmt::format("Failed to {}: {}. Enable debug logging for additional detail.", what, refusal.text));
}

PartitionName partition_of(const Arguments& arguments) {
  return {*arguments.text("--topic"), *arguments.integer("--partition")};
}

Outcome<void> list_transactions(Session& session, const Arguments& arguments) {
  const auto found =
      list_transactions(session, {.longer_than_ms = arguments.long_integer("--duration-filter"),
                                  .id_pattern = arguments.text("--transactional-id-pattern").value_or(""),
                                  .producers = {}});
  if (!found) return failed_to("list transactions", found.error());
  std::vector<TableRow> rows = {{"TransactionalId", "Coordinator", "ProducerId", "TransactionState"}};
  for (const ListedTransaction& one : *found)
    rows.push_back({one.id, std::to_string(one.coordinator), std::to_string(one.producer), one.state});
  print_table(rows);
  return {};
}

Outcome<void> describe(Session& session, const Arguments& arguments) {
  const std::string id = *arguments.text("--transactional-id");
  const auto found = describe_transaction(session, id);
  if (!found) return failed_to(fmt::format("describe transaction state of transactional-id `{}`", id), found.error());
  std::vector<std::string> partitions;
  for (const PartitionName& partition : found->partitions) partitions.push_back(partition.text());
  const std::int64_t duration = found->started_ms < 0 ? -1 : session.reactor().wall_now().ms - found->started_ms;
  print_table({{"CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState",
                "TransactionTimeoutMs", "CurrentTransactionStartTimeMs", "TransactionDurationMs", "TopicPartitions"},
               {std::to_string(found->coordinator), id, std::to_string(found->producer), std::to_string(found->epoch),
                found->state, std::to_string(found->timeout_ms), or_none(found->started_ms), or_none(duration),
                fmt::format("{}", fmt::join(partitions, ","))}});
  return {};
}

Outcome<void> tell_producers(Session& session, const Arguments& arguments) {
  const PartitionName partition = partition_of(arguments);
  const std::optional<NodeId> broker = arguments.integer("--broker-id");
  const auto found = describe_producers(session, {partition}, broker);
  if (!found)
    return failed_to(fmt::format("describe producers for partition {} on {}", partition.text(),
                                 broker ? fmt::format("broker {}", *broker) : "leader"),
                     found.error());
  std::vector<TableRow> rows = {{"ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence",
                                 "LastTimestamp", "CurrentTransactionStartOffset"}};
  for (const auto& [where, producers] : *found)
    for (const ActiveProducer& one : producers)
      rows.push_back({std::to_string(one.id), std::to_string(one.epoch), std::to_string(one.coordinator_epoch),
                      std::to_string(one.last_sequence), std::to_string(one.last_timestamp),
                      or_none(one.transaction_start)});
  print_table(rows);
  return {};
}

// Newer brokers tell whose transaction begins at an offset.
Outcome<AbortSpec> find_spec(Session& session, const PartitionName& partition, Offset start) {
  const auto found = describe_producers(session, {partition}, {});
  if (!found)
    return failed_to(fmt::format("validate producer state for partition {}", partition.text()), found.error());
  for (const auto& [where, producers] : *found)
    for (const ActiveProducer& one : producers)
      if (start >= 0 && one.transaction_start == start)
        return AbortSpec{partition, one.id, static_cast<std::int16_t>(one.epoch), std::max(one.coordinator_epoch, 0)};
  return terse(fmt::format("Could not find any open transactions starting at offset {} on partition {}", start,
                           partition.text()));
}

Outcome<void> abort(Session& session, const Arguments& arguments) {
  const PartitionName partition = partition_of(arguments);
  const auto start = arguments.long_integer("--start-offset"), producer = arguments.long_integer("--producer-id");
  const auto epoch = arguments.integer("--producer-epoch"), coordinator = arguments.integer("--coordinator-epoch");
  if (!start && !producer)
    return terse(
        "The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with "
        "--producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)");
  if (!start && !epoch) return terse("Missing required argument --producer-epoch");
  if (!start && !coordinator) return terse("Missing required argument --coordinator-epoch");
  Outcome<AbortSpec> spec = AbortSpec{.partition = partition};
  if (start) {
    spec = find_spec(session, partition, *start);
  } else {
    spec->producer = *producer;
    spec->epoch = static_cast<std::int16_t>(*epoch);
    spec->coordinator_epoch = std::max(*coordinator, 0);
  }
  if (!spec) return std::unexpected(spec.error());
  const Outcome<void> done = abort_transaction(session, *spec);
  if (!done) return failed_to(fmt::format("abort transaction {}", spec_text(*spec)), done.error());
  return {};
}

Outcome<void> tell_hanging(Session& session, const Arguments& arguments) {
  const HangingSearch search{
      .broker = arguments.integer("--broker-id"),
      .topic = arguments.text("--topic"),
      .partition = arguments.integer("--partition"),
      .longest_ms = arguments.integer("--max-transaction-timeout").value_or(usual_timeout_minutes) * ms_a_minute};
  if (!search.topic && !search.broker)
    return terse("The `find-hanging` command requires either --topic or --broker-id to limit the scope of the search");
  if (search.partition && !search.topic) return terse("The --partition argument requires --topic to be provided");
  const auto found = find_hanging(session, search);
  if (!found) return terse(fmt::format("{}. Enable debug logging for additional detail.", found.error().text));
  std::vector<TableRow> rows = {{"Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset",
                                 "LastTimestamp", "Duration(min)"}};
  const std::int64_t now = session.reactor().wall_now().ms;
  for (const auto& [partition, producer] : *found)
    rows.push_back({partition.topic, std::to_string(partition.index), std::to_string(producer.id),
                    std::to_string(producer.epoch), std::to_string(producer.coordinator_epoch),
                    std::to_string(producer.transaction_start), std::to_string(producer.last_timestamp),
                    std::to_string((now - producer.last_timestamp) / ms_a_minute)});
  print_table(rows);
  return {};
}

Outcome<void> terminate(Session& session, const Arguments& arguments) {
  const std::string id = *arguments.text("--transactionalId");
  const Outcome<void> done = fence_transactional_id(session, id);
  if (!done) return failed_to(fmt::format("force terminate transactionalId `{}`", id), done.error());
  return {};
}

Outcome<void> work(const Arguments& arguments) {
  const Outcome<Connection> connection = read_connection(arguments);
  if (!connection) return failed_to("load admin client properties", connection.error());
  const auto session = Session::open(*connection);
  if (!session) return std::unexpected(session.error());
  const std::string_view command = arguments.command();
  if (command == "list") return list_transactions(**session, arguments);
  if (command == "describe") return describe(**session, arguments);
  if (command == "describe-producers") return tell_producers(**session, arguments);
  if (command == "abort") return abort(**session, arguments);
  if (command == "find-hanging") return tell_hanging(**session, arguments);
  return terminate(**session, arguments);
}

}  // namespace

int run_transactions(std::span<const std::string> words) {
  if (!words.empty() && (words.front() == "--version" || words.front() == "-v")) {
    say("{}\n", kafka_version);
    return success;
  }
  const auto arguments = Arguments::read(program_rule, words);
  if (!arguments) return tell_misread(program_rule, arguments.error(), failed);
  const Outcome<void> done = work(*arguments);
  if (done) return success;
  if (done.error().type == terse_type) {
    complain("{}\n", done.error().text);
  } else {
    complain("Exception in thread \"main\" {}\n", done.error().as_thrown());
  }
  return failed;
}

}  // namespace highwater::tools
