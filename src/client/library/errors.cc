#include "client/library/errors.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace highwater::kafka {

bool Error::is_transient() const {
  using enum api::ErrorCode;
  if (kind == Kind::config || kind == Kind::unsupported || kind == Kind::damaged) return false;
  constexpr std::array permanent{topic_authorization_failed,
                                 group_authorization_failed,
                                 cluster_authorization_failed,
                                 transactional_id_authorization_failed,
                                 delegation_token_authorization_failed,
                                 sasl_authentication_failed,
                                 unsupported_sasl_mechanism,
                                 security_disabled,
                                 message_too_large,
                                 record_list_too_large,
                                 invalid_record,
                                 invalid_timestamp,
                                 invalid_topic_exception,
                                 invalid_group_id,
                                 invalid_config,
                                 invalid_partitions,
                                 invalid_required_acks,
                                 invalid_session_timeout,
                                 invalid_transaction_timeout,
                                 policy_violation,
                                 unsupported_version,
                                 unsupported_compression_type,
                                 unsupported_for_message_format,
                                 unsupported_assignor,
                                 offset_out_of_range};
  return std::ranges::none_of(permanent, [this](api::ErrorCode one) { return api::wire_code(one) == code; });
}

std::unexpected<Error> error_of(Error::Kind kind, std::string text) {
  return std::unexpected(Error{.kind = kind, .text = std::move(text)});
}

Error refused(api::ErrorCode code, std::string_view what) {
  const std::string_view said = api::error_text(code);
  return {.kind = code == api::ErrorCode::request_timed_out ? Error::Kind::timed_out
                  : code == api::ErrorCode::producer_fenced ? Error::Kind::fenced
                                                            : Error::Kind::refused,
          .code = api::wire_code(code),
          .text = fmt::format("{}: {} ({})", what, said, api::error_name(code)),
          .maybe_done = client::certainty_of_write(client::ClientError::of(code)) == client::Certainty::unknown};
}

Error failed(link::LinkError error, std::string_view what) {
  using enum link::LinkError;
  switch (error) {
    case unreachable:
      return {.kind = Error::Kind::unreachable,
              .text = fmt::format(
                  "{}: no broker can be reached. Check bootstrap.servers, and that the brokers are running", what)};
    case disconnected:
      return {.kind = Error::Kind::unreachable,
              .text = fmt::format("{}: the broker closed the connection before it answered", what),
              .maybe_done = true};
    case timed_out:
      return {.kind = Error::Kind::timed_out,
              .text = fmt::format("{}: no answer within request.timeout.ms", what),
              .maybe_done = true};
    case malformed:
      return {.kind = Error::Kind::damaged,
              .text = fmt::format("{}: the server does not respond with the Kafka protocol. The port may require TLS "
                                  "or belong to another program",
                                  what),
              .maybe_done = true};
    case unsupported:
      return {.kind = Error::Kind::unsupported,
              .text = fmt::format("{}: the broker does not support this request", what)};
    case authentication:
      return refused(api::ErrorCode::sasl_authentication_failed, what);
    case busy:
      break;
  }
  return {.kind = Error::Kind::unreachable, .text = fmt::format("{}: too many requests are already waiting", what)};
}

Error failed(const client::ClientError& error, std::string_view what) {
  Error result =
      error.origin == client::ClientError::Origin::broker ? refused(error.code, what) : failed(error.link, what);
  if (!error.detail.empty()) result.text = fmt::format("{}: {}", what, error.detail);
  return result;
}

}  // namespace highwater::kafka
