#include "cli/dispatch/all/run_class.h"

#include <fmt/core.h>

#include <cstdio>
#include <string_view>
#include <utility>

#include "cli/dispatch/tools.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/utf8.h"

namespace highwater::tools {
namespace {

// Without their packages, which have changed between Kafka's releases.
constexpr std::pair<std::string_view, std::string_view> tool_classes[] = {
    {"AclCommand", "acls"},
    {"BrokerApiVersionsCommand", "broker-api-versions"},
    {"ClientMetricsCommand", "client-metrics"},
    {"ClusterTool", "cluster"},
    {"ConfigCommand", "configs"},
    {"ConsoleConsumer", "console-consumer"},
    {"ConsoleProducer", "console-producer"},
    {"ConsoleShareConsumer", "console-share-consumer"},
    {"ConsumerGroupCommand", "consumer-groups"},
    {"ConsumerPerformance", "consumer-perf-test"},
    {"DelegationTokenCommand", "delegation-tokens"},
    {"DeleteRecordsCommand", "delete-records"},
    {"DumpLogSegments", "dump-log"},
    {"EndToEndLatency", "e2e-latency"},
    {"FeatureCommand", "features"},
    {"GetOffsetShell", "get-offsets"},
    {"GroupsCommand", "groups"},
    {"LeaderElectionCommand", "leader-election"},
    {"LogDirsCommand", "log-dirs"},
    {"MetadataQuorumCommand", "metadata-quorum"},
    {"MetadataShell", "metadata-shell"},
    {"ProducerPerformance", "producer-perf-test"},
    {"ReassignPartitionsCommand", "reassign-partitions"},
    {"ShareGroupCommand", "share-groups"},
    {"StreamsResetter", "streams-application-reset"},
    {"StreamsGroupCommand", "streams-groups"},
    {"TopicCommand", "topics"},
    {"TransactionsCommand", "transactions"},
    {"VerifiableConsumer", "verifiable-consumer"},
    {"VerifiableProducer", "verifiable-producer"},
    {"VerifiableShareConsumer", "verifiable-share-consumer"}};

constexpr const char* run_class_help =
    "usage: kafka-run-class CLASS [ARGUMENT]...\n\n"
    "Runs the Kafka tool whose Java class this is, such as org.apache.kafka.tools.GetOffsetShell.\n";

}  // namespace

int run_class(std::span<const std::string> arguments) {
  if (arguments.empty() || arguments.front() == "--help" || arguments.front() == "-h") {
    std::fputs(run_class_help, arguments.empty() ? stderr : stdout);
    return arguments.empty() ? 1 : 0;
  }
  const std::string_view name = arguments.front();
  if (name.starts_with("kafka.") || name.starts_with("org.apache.kafka."))
    for (const auto& [simple_name, verb] : tool_classes)
      if (name.substr(name.rfind('.') + 1) == simple_name)
        return run_called(fmt::format("kafka-{}", verb), arguments.subspan(1)).value_or(1);
  print_to(stderr,
           "kafka-run-class: Highwater runs no Java, and has no tool for {}. `highwater --help` lists its tools. For a "
           "node, use kafka-server-start or kafka-storage; for other classes, Apache Kafka's script.\n",
           printable(name));
  return 1;
}

}  // namespace highwater::tools
