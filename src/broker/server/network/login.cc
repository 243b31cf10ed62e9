#include "broker/server/network/login.h"

#include <fmt/core.h>

#include "broker/server/network/dispatch.h"
#include "broker/server/network/peer_text.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/sasl_versions.h"
#include "common/protocol/messages/api_versions_response.h"
#include "common/protocol/messages/sasl_authenticate_request.h"
#include "common/protocol/messages/sasl_authenticate_response.h"
#include "common/protocol/messages/sasl_handshake_request.h"
#include "common/protocol/messages/sasl_handshake_response.h"

namespace highwater::server {
namespace {

using sasl::FrameKind;

FrameKind frame_kind(const RequestHeader& header) {
  if (header.api == nullptr) return FrameKind::raw_message;
  if (header.api->key == api::ApiKey::api_versions) return FrameKind::api_versions;
  if (header.api->key == api::ApiKey::sasl_handshake) return FrameKind::handshake;
  return header.api->key == api::ApiKey::sasl_authenticate ? FrameKind::authenticate : FrameKind::other;
}

bool is_raw(const RequestContext& context) { return frame_kind(context.header) == FrameKind::raw_message; }

template <class Request>
bool decode_body(const RequestContext& context, Request& request) {
  wire::Reader reader(context.frame.view().subspan(context.header.size));
  return decode(reader, context.version(), request);
}

Answer then_close(Answer answer = {}) {
  answer.kind = AnswerKind::hang_up;
  return answer;
}

Answer challenge_response(RequestContext& context, std::string_view message, std::int64_t lifetime_ms) {
  if (is_raw(context)) {
    wire::Writer writer;
    writer.i32(static_cast<std::int32_t>(message.size()));
    writer.bytes(as_bytes(message));
    return {AnswerKind::send, writer.take_pieces(), {}};
  }
  messages::SaslAuthenticateResponse response;
  response.auth_bytes = wire::Blob(as_bytes(message));
  response.session_lifetime_ms = lifetime_ms;
  return encoded(response, context);
}

Answer failure_response(RequestContext& context, const std::string& message,
                        api::ErrorCode code = api::ErrorCode::sasl_authentication_failed) {
  if (is_raw(context)) return then_close();
  messages::SaslAuthenticateResponse response;
  response.error_code = api::wire_code(code);
  response.error_message = wire::Text(message);
  return then_close(encoded(response, context));
}

template <class Response>
Answer illegal_state_response(RequestContext& context) {
  // ApiVersions gets here in any version.
  if (context.version() < Response::lowest_version || context.version() > Response::highest_version)
    return then_close();
  Response response;
  response.error_code = api::wire_code(api::ErrorCode::illegal_sasl_state);
  return then_close(encoded(response, context));
}

}  // namespace

sasl::Verdict Login::admit(const RequestHeader& header, Instant now) { return session_.admit(frame_kind(header), now); }

io::Task<Answer> Login::serve(sasl::Verdict verdict, RequestContext& context, RefusalLog& log) {
  io::Reactor& reactor = *context.doors.reactor;
  Outcome outcome{then_close()};
  if (verdict == sasl::Verdict::expired) {
    outcome.complaint = fmt::format("the session of {} has expired", shown(context.peer.principal.name));
  } else if (verdict == sasl::Verdict::unauthenticated) {
    outcome.complaint = fmt::format("unexpected {} request before the SASL login; check the client's security.protocol",
                                    is_raw(context) ? "raw" : context.header.api->name);
  } else if (verdict == sasl::Verdict::illegal_state) {
    outcome.answer = frame_kind(context.header) == FrameKind::handshake
                         ? illegal_state_response<messages::SaslHandshakeResponse>(context)
                         : illegal_state_response<messages::ApiVersionsResponse>(context);
    outcome.complaint = fmt::format("unexpected {} request during the SASL login", context.header.api->name);
  } else if (frame_kind(context.header) == FrameKind::handshake) {
    outcome = handshake(context);
  } else {
    outcome = co_await authenticate(context);
  }
  if (!outcome.complaint.empty()) {
    log.note(context.peer.address,
             fmt::format("Failed authentication on listener {}: {}", context.listener(), outcome.complaint),
             reactor.now());
  }
  if (outcome.answer.kind == AnswerKind::hang_up) {
    session_.fail();
    if (verdict == sasl::Verdict::login) co_await reactor.sleep_until(reactor.now() + listener_->failure_delay);
  }
  co_return std::move(outcome.answer);
}

Login::Outcome Login::handshake(RequestContext& context) {
  messages::SaslHandshakeRequest request;
  if (!decode_body(context, request)) return {then_close(), "malformed SaslHandshake request"};
  messages::SaslHandshakeResponse response;
  for (const auth::EnabledMechanism& each : listener_->mechanisms)
    response.mechanisms.emplace_back(sasl::mechanism_name(each.mechanism));
  const auth::EnabledMechanism* enabled = listener_->find(request.mechanism.view());
  if (enabled == nullptr) {
    response.error_code = api::wire_code(api::ErrorCode::unsupported_sasl_mechanism);
    return {then_close(encoded(response, context)),
            shown(request.mechanism.view()) + " is not in sasl.enabled.mechanisms"};
  }
  const bool wrapped = api::sasl_handshake_wraps_messages(context.version());
  session_.begin_exchange(enabled->mechanism, wrapped ? FrameKind::authenticate : FrameKind::raw_message);
  session_lifetime_ = enabled->session_lifetime;
  exchange_ = enabled->authenticator->begin();
  return {encoded(response, context)};
}

io::Task<Login::Outcome> Login::authenticate(RequestContext& context) {
  if (announced_error_) co_return Outcome{failure_response(context, *announced_error_)};
  messages::SaslAuthenticateRequest request;
  if (is_raw(context)) {
    request.auth_bytes = wire::Blob::borrow(context.frame.view());
  } else if (!decode_body(context, request)) {
    co_return Outcome{then_close(), "malformed SaslAuthenticate request"};
  }
  if (const auto same = session_.check_mechanism(); !same) co_return reject(context, same.error());
  std::string message(as_text(request.auth_bytes.view()));
  const sasl::ServerStep step = co_await exchange_->step(*context.doors.reactor, context.image, std::move(message));
  if (!step) co_return reject(context, step.error());
  if (!step->identity) co_return Outcome{challenge_response(context, step->message, 0)};
  auth::GroupSources* const sources = context.doors.group_sources;
  if (sources == nullptr) co_return accept(context, *step, {});
  const std::string_view mechanism = sasl::mechanism_name(session_.mechanism());
  auto membership = co_await sources->admit(*context.doors.reactor, context.peer.listener->name, mechanism,
                                            *step->identity, context.image);
  co_return membership ? accept(context, *step, std::move(*membership)) : reject(context, membership.error());
}

Login::Outcome Login::accept(RequestContext& context, const sasl::ServerReply& reply, auth::Membership membership) {
  const io::Reactor& reactor = *context.doors.reactor;
  const auto lifetime_ms =
      session_.complete(*reply.identity, session_lifetime_.ms(), reactor.now(), reactor.wall_now());
  if (!lifetime_ms) return reject(context, lifetime_ms.error());
  exchange_.reset();
  credential_ = auth::StoredCredential::of(session_.mechanism(), *reply.identity, *context.image);
  context.peer.principal = {"User",
                            reply.identity->user,
                            reply.identity->by_delegation_token,
                            std::move(membership.groups),
                            membership.source,
                            std::move(membership.watch)};
  // GSSAPI ends with the client's message, and a raw one has no response.
  if (is_raw(context) && session_.mechanism() == sasl::Mechanism::gssapi) return {Answer{AnswerKind::silent}};
  return {challenge_response(context, reply.message, *lifetime_ms)};
}

Login::Outcome Login::reject(RequestContext& context, sasl::Rejection rejection) {
  const std::string_view mechanism = sasl::mechanism_name(session_.mechanism());
  std::string complaint = fmt::format("{}: {}", mechanism, rejection.reason);
  if (rejection.needs_acknowledgement) {
    announced_error_ = rejection.message;
    return {challenge_response(context, rejection.message, 0), std::move(complaint)};
  }
  // Clients give up after SASL_AUTHENTICATION_FAILED, and services take it for a deleted user.
  if (rejection.is_transient)
    return {failure_response(context, rejection.message, api::ErrorCode::network_exception), std::move(complaint)};
  if (rejection.message.empty()) {
    rejection.message = fmt::format("Authentication failed during {} due to invalid credentials with SASL mechanism {}",
                                    has_succeeded() ? "re-authentication" : "authentication", mechanism);
  }
  return {failure_response(context, rejection.message), std::move(complaint)};
}

}  // namespace highwater::server
