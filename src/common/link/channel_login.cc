// The part of Channel that logs in with SASL and renews the session (KIP-368). Kafka: SaslClientAuthenticator.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/utf8.h"
#include "common/foundation/wire/reader.h"
#include "common/link/authentication_log.h"
#include "common/link/channel.h"
#include "common/link/sasl_login.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/sasl_authenticate_request.h"
#include "common/protocol/messages/sasl_authenticate_response.h"
#include "common/protocol/messages/sasl_handshake_request.h"
#include "common/protocol/messages/sasl_handshake_response.h"

namespace highwater::link {
namespace {

constexpr int login_rounds_max = 10;
constexpr std::size_t login_error_bytes_max = 1024;
constexpr std::int64_t session_ms_max = std::int64_t{365} * 86'400'000;

// At 85 to 90 % of the lifetime: after a token's refresh, and not on all connections at once. A short session is
// renewed earlier, so that it does not expire while a request waits at the server.
Duration renewal_delay(std::int64_t lifetime_ms, const SaslLogin& login, Random& random) {
  constexpr std::int64_t margin_ms = 5000;
  constexpr std::int64_t interval_ms_min = 1200;  // servers accept one renewal a second
  const Duration late = Duration::from_us(lifetime_ms * random.between(850, 900));
  if (login.replaces_credential()) return late;
  return std::min(late, Duration::from_ms(std::max({lifetime_ms - margin_ms, lifetime_ms / 2, interval_ms_min})));
}

std::string mechanism_error(const messages::SaslHandshakeResponse& response, std::string_view mechanism) {
  std::string enabled;
  for (const wire::Text& name : response.mechanisms) enabled.append(enabled.empty() ? "" : ", ").append(name.view());
  return fmt::format("Client SASL mechanism '{}' not enabled in the server, enabled mechanisms are [{}]", mechanism,
                     enabled);
}

// The login of one connection. Its credentials may be replaced, but a server refuses those of another mechanism than
// the session's with the same error as a wrong password.
class SessionLogin final : public SaslLogin {
 public:
  explicit SessionLogin(std::shared_ptr<SaslLogin> source)
      : source_(std::move(source)), mechanism_(source_->mechanism()) {}

  std::string_view mechanism() const override { return mechanism_; }
  bool replaces_credential() const override { return source_->replaces_credential(); }

  // Null if the mechanism has changed.
  std::unique_ptr<SaslExchange> begin(io::Reactor& reactor, const std::string& host) override {
    auto exchange = source_->begin(reactor, host);
    return source_->mechanism() == mechanism_ ? std::move(exchange) : nullptr;
  }

 private:
  std::shared_ptr<SaslLogin> source_;
  std::string mechanism_;
};

}  // namespace

std::unexpected<LinkError> Channel::login_failed(std::string_view why, AuthenticationStep step) {
  failure_step_ = step;
  failure_text_ = printable(why.substr(0, login_error_bytes_max));
  return std::unexpected(LinkError::authentication);
}

// Overtakes the held requests, and does not count towards in_flight_max. The response borrows from `frame`.
template <class Response, class Request>
io::Task<LinkResult<Response>> Channel::login_call(Request request, std::int16_t lowest, Slice& frame) {
  const auto key = static_cast<api::ApiKey>(Request::message_key);
  const auto version = version_of(key, lowest, Request::highest_version);
  if (!version)
    co_return login_failed("The server does not support SASL; check security.protocol", AuthenticationStep::listener);
  if (state_ == State::closed) co_return std::unexpected(LinkError::disconnected);
  Outgoing outgoing = begin(key, *version);
  encode(outgoing.writer, request, *version);
  auto [promise, future] = reactor_->make_future<LinkResult<Answer>>();
  // The server answers the requests in flight first, and they may be parked.
  const auto place = pending_.end() - static_cast<std::ptrdiff_t>(renewal_ ? renewal_->held_requests : 0);
  Duration ahead;
  for (auto each = pending_.begin(); each != place; ++each) ahead = std::max(ahead, each->timeout);
  pending_.insert(
      place, {key, *version, outgoing.correlation_id, reactor_->now(), ahead + outgoing.timeout, std::move(promise)});
  login_correlation_ = outgoing.correlation_id;
  append_frame(outgoing, outgoing_);
  start_writing();
  watch(ahead + outgoing.timeout);
  const LinkResult<Answer> answer = co_await std::move(future);
  if (!answer) co_return std::unexpected(answer.error());
  wire::Reader reader(answer->body);
  Response response;
  if (!decode(reader, *version, response)) co_return std::unexpected(LinkError::malformed);
  frame = answer->frame;
  co_return response;
}

io::Task<LinkResult<void>> Channel::log_in() {
  if (!renewal_) options_.security.sasl = std::make_shared<SessionLogin>(std::move(options_.security.sasl));
  const std::shared_ptr<SaslLogin> login = options_.security.sasl;
  const std::unique_ptr<SaslExchange> steps = login->begin(*reactor_, address_.host);
  if (steps == nullptr) co_return std::unexpected(LinkError::disconnected);  // the next connection can log in
  const messages::SaslHandshakeRequest choice{.mechanism = login->mechanism()};
  Slice frame;
  const auto agreed = co_await login_call<messages::SaslHandshakeResponse>(choice, 1, frame);
  if (!agreed) co_return std::unexpected(agreed.error());
  if (agreed->error_code == api::wire_code(api::ErrorCode::unsupported_sasl_mechanism))
    co_return login_failed(mechanism_error(*agreed, login->mechanism()), AuthenticationStep::mechanism);
  if (agreed->error_code != 0)
    co_return login_failed("The listener does not expect a SASL login; check security.protocol and the port",
                           AuthenticationStep::listener);

  std::string challenge;
  for (int round = 0; round < login_rounds_max; ++round) {
    const SaslExchange::Step step = co_await steps->respond(challenge);
    if (!step) {
      const auto failed =
          login_failed(fmt::format("SASL login with {} failed: {}", login->mechanism(), step.error().text));
      if (!steps->failure_is_retriable()) co_return failed;
      if (options_.security.log != nullptr) options_.security.log->report(address_, failure_text_, reactor_->now());
      co_return std::unexpected(LinkError::unreachable);
    }
    if (!*step) co_return LinkResult<void>();
    const Instant sent = reactor_->now();
    const messages::SaslAuthenticateRequest request{.auth_bytes = wire::Blob(as_bytes(**step))};
    const auto response = co_await login_call<messages::SaslAuthenticateResponse>(request, 0, frame);
    if (!response) co_return std::unexpected(response.error());
    if (response->error_code != 0) {
      const auto failed = login_failed(response->error_message.value_or("Authentication failed").view());
      // With this code, the server could not check the credentials: its LDAP directory is down.
      const bool is_outage = response->error_code == api::wire_code(api::ErrorCode::network_exception);
      if (is_outage || response->error_code == api::wire_code(api::ErrorCode::sasl_authentication_failed))
        steps->on_rejection(!is_outage, failure_text_);
      if (!is_outage && !steps->failure_is_retriable()) co_return failed;
      if (options_.security.log != nullptr) options_.security.log->report(address_, failure_text_, reactor_->now());
      co_return std::unexpected(LinkError::unreachable);
    }
    challenge = as_text(response->auth_bytes.view());
    const std::int64_t lifetime_ms = std::min(response->session_lifetime_ms, session_ms_max);
    renew_at_ = lifetime_ms > 0 ? sent + renewal_delay(lifetime_ms, *login, reactor_->random()) : Instant::never();
  }
  co_return login_failed("The server did not complete the SASL exchange");
}

// Only a request triggers it: a server lets an idle connection renew even after the session has expired.
void Channel::renew_session_if_due() {
  if (renewal_ || state_ != State::open || std::max(reactor_->now(), throttled_until_) < renew_at_) return;
  renewal_.emplace();
  tasks_.spawn(renew_session());
}

io::Task<void> Channel::renew_session() {
  const LinkResult<void> renewed = co_await log_in();
  // The requests are retried on a new connection, whose login reports the cause if it lasts.
  if (!renewed || state_ == State::closed) co_return fail(LinkError::disconnected);
  for (Slice& piece : renewal_->held_bytes) outgoing_.push_back(std::move(piece));
  renewal_.reset();
  start_writing();
}

}  // namespace highwater::link
