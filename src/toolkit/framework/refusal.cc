#include "toolkit/framework/refusal.h"

#include <array>
#include <string_view>

#include "client/cluster/errors.h"

namespace highwater::tools {
namespace {

using api::ErrorCode;

struct Known {
  ErrorCode code;
  std::string_view text;
};

// Names that do not follow from the name of the code. Kafka: org.apache.kafka.common.protocol.Errors.
constexpr std::array<Known, 26> irregular_names = {{
    {ErrorCode::unknown_server_error, "UnknownServerException"},
    {ErrorCode::corrupt_message, "CorruptRecordException"},
    {ErrorCode::request_timed_out, "TimeoutException"},
    {ErrorCode::message_too_large, "RecordTooLargeException"},
    {ErrorCode::stale_controller_epoch, "ControllerMovedException"},
    {ErrorCode::offset_metadata_too_large, "OffsetMetadataTooLarge"},
    {ErrorCode::record_list_too_large, "RecordBatchTooLargeException"},
    {ErrorCode::topic_authorization_failed, "TopicAuthorizationException"},
    {ErrorCode::group_authorization_failed, "GroupAuthorizationException"},
    {ErrorCode::cluster_authorization_failed, "ClusterAuthorizationException"},
    {ErrorCode::topic_already_exists, "TopicExistsException"},
    {ErrorCode::invalid_config, "InvalidConfigurationException"},
    {ErrorCode::out_of_order_sequence_number, "OutOfOrderSequenceException"},
    {ErrorCode::duplicate_sequence_number, "DuplicateSequenceException"},
    {ErrorCode::invalid_producer_id_mapping, "InvalidPidMappingException"},
    {ErrorCode::invalid_transaction_timeout, "InvalidTxnTimeoutException"},
    {ErrorCode::transactional_id_authorization_failed, "TransactionalIdAuthorizationException"},
    {ErrorCode::kafka_storage_error, "KafkaStorageException"},
    {ErrorCode::sasl_authentication_failed, "SaslAuthenticationException"},
    {ErrorCode::delegation_token_auth_disabled, "DelegationTokenDisabledException"},
    {ErrorCode::delegation_token_request_not_allowed, "UnsupportedByAuthenticationException"},
    {ErrorCode::delegation_token_authorization_failed, "DelegationTokenAuthorizationException"},
    {ErrorCode::non_empty_group, "GroupNotEmptyException"},
    {ErrorCode::principal_deserialization_failure, "PrincipalDeserializationException"},
    {ErrorCode::fetch_session_topic_id_error, "FetchSessionTopicIdException"},
    {ErrorCode::invalid_regular_expression, "InvalidRegularExpression"},
}};

// What scripts find in the output of Apache's tools where the broker sends a number alone. The other codes have the
// texts of protocol/api.
constexpr std::array<Known, 13> known_texts = {{
    {ErrorCode::message_too_large,
     "The request included a message larger than the max message size the server will accept."},
    {ErrorCode::group_subscribed_to_topic,
     "Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it."},
    {ErrorCode::invalid_topic_exception, "The request attempted to perform an operation on an invalid topic."},
    {ErrorCode::unsupported_version, "The version of API is not supported."},
    {ErrorCode::unknown_topic_or_partition, "This server does not host this topic-partition."},
    {ErrorCode::unknown_topic_id, "This server does not host this topic ID."},
    {ErrorCode::group_id_not_found, "The group id does not exist."},
    {ErrorCode::non_empty_group, "The group is not empty."},
    {ErrorCode::unknown_member_id, "The coordinator is not aware of this member."},
    {ErrorCode::offset_out_of_range,
     "The requested offset is not within the range of offsets maintained by the server."},
    {ErrorCode::log_dir_not_found, "The user-specified log directory is not found in the broker config."},
    {ErrorCode::leader_not_available,
     "There is no leader for this topic-partition as we are in the middle of a leadership election."},
    {ErrorCode::coordinator_not_available, "The coordinator is not available."},
}};

template <std::size_t size>
std::string_view find(const std::array<Known, size>& table, ErrorCode code) {
  for (const Known& known : table)
    if (known.code == code) return known.text;
  return {};
}

// NOT_CONTROLLER is a NotControllerException.
std::string regular_name(std::string_view name) {
  std::string result;
  bool begins = true;
  for (const char c : name) {
    if (c == '_') {
      begins = true;
      continue;
    }
    result += begins || c < 'A' || c > 'Z' ? c : static_cast<char>(c - 'A' + 'a');
    begins = false;
  }
  return result.ends_with("Exception") ? result : result + "Exception";
}

}  // namespace

std::string Refusal::as_thrown() const {
  return type + ": " + text + suppressed + (cause ? "\nCaused by: " + cause->as_thrown() : "");
}

std::unexpected<Refusal> thrown(std::string type, std::string text, Refusal cause) {
  auto refusal = thrown(std::move(type), std::move(text));
  refusal.error().cause = std::make_shared<const Refusal>(std::move(cause));
  return refusal;
}

Refusal refused_by_broker(ErrorCode code) {
  const std::string_view known = find(known_texts, code);
  return refused_by_broker(code, known.empty() ? api::error_text(code) : known);
}

Refusal wrapped(std::string_view type, const Refusal& refusal) {
  return {.type = std::string(type),
          .text = refusal.type + ": " + refusal.text,
          .cause = std::make_shared<const Refusal>(refusal),
          .suppressed = {},
          .code = refusal.code};
}

Refusal refused_by_broker(ErrorCode code, std::string_view words) {
  const std::string_view irregular = find(irregular_names, code);
  return {.type = "org.apache.kafka.common.errors." +
                  (irregular.empty() ? regular_name(api::error_name(code)) : std::string(irregular)),
          .text = std::string(words),
          .cause = {},
          .suppressed = {},
          .code = code};
}

Refusal refused_by_broker(const client::ClientError& error) {
  Refusal refusal = error.detail.empty() ? refused_by_broker(error.code) : refused_by_broker(error.code, error.detail);
  // A failed handshake has no error code of its own, but Java has a separate exception for it.
  if (error.failed_step == link::AuthenticationStep::tls)
    refusal.type = "org.apache.kafka.common.errors.SslAuthenticationException";
  return refusal;
}

}  // namespace highwater::tools
