#include "toolkit/framework/missing_rights.h"

#include <utility>

#include "client/library/denials.h"

namespace highwater::tools {
namespace {

struct CallRight {
  std::string_view call;       // the beginning of its name
  std::string_view operation;  // on a topic, a group or the cluster, whichever the broker has denied
};

// The first that matches applies. Kafka: "Operations and Resources on Protocols" in its documentation.
constexpr CallRight call_rights[] = {
    {"describeConfigs", "DESCRIBE_CONFIGS"},
    {"describe", "DESCRIBE"},
    {"list", "DESCRIBE"},
    {"find", "DESCRIBE"},
    {"fetch", "READ"},
    {"offsetCommit", "READ"},
    {"alterConsumerGroupOffsets", "READ"},
    {"alterShareGroupOffsets", "READ"},
    {"produce", "WRITE"},
    {"createTopics", "CREATE"},
    {"deleteTopics", "DELETE"},
    {"deleteRecords", "DELETE"},
    {"deleteConsumerGroups", "DELETE"},
    {"incrementalAlterConfigs", "ALTER_CONFIGS"},
    {"createPartitions", "ALTER"},
    {"createAcls", "ALTER"},
    {"deleteAcls", "ALTER"},
    {"alterPartitionReassignments", "ALTER"},
    {"updateFeatures", "ALTER"},
    {"addRaftVoter", "ALTER"},
    {"mirrorAppend", "ALTER"},
};

std::string_view operation_of(std::string_view call, api::ErrorCode denial) {
  // A step of `balance` also throttles the topics that it moves.
  if (call == "alterPartitionReassignments" && denial == api::ErrorCode::topic_authorization_failed)
    return "ALTER_CONFIGS";
  for (const CallRight& right : call_rights)
    if (call.starts_with(right.call)) return right.operation;
  return {};
}

}  // namespace

Refusal with_missing_right(Refusal refusal, std::string_view call, std::string_view topic, const Properties& settings) {
  const std::string_view operation = operation_of(call, refusal.code);
  kafka::Error error;
  error.code = api::wire_code(refusal.code);
  error.text = std::move(refusal.text);
  const kafka::Denials denials(kafka::Config(settings.begin(), settings.end()));
  const kafka::Denials::Needs needs{
      .on_topic = operation, .topic = topic, .on_group = operation, .on_cluster = operation};
  refusal.text = denials.explain(std::move(error), needs).text;
  return refusal;
}

}  // namespace highwater::tools
