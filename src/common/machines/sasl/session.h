// The SASL state of one server connection: which requests it may send, and how long its login lasts (KIP-43, KIP-152,
// KIP-368). Kafka: SaslServerAuthenticator, KafkaChannel.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "common/machines/sasl/mechanism.h"

namespace highwater::sasl {

enum class FrameKind : std::uint8_t {
  api_versions,
  handshake,
  authenticate,
  raw_message,  // a SASL message without a request header, after SaslHandshake version 0
  other
};

enum class Verdict : std::uint8_t {
  serve,            // an ordinary request
  login,            // a step of the login
  unauthenticated,  // close the connection
  illegal_state,    // respond with ILLEGAL_SASL_STATE, then close the connection
  expired,          // close the connection
};

class Session {
 public:
  // Call for every frame, in order, when its turn has come. After a verdict to close, nothing is admitted again.
  Verdict admit(FrameKind frame, Instant now);

  // The handshake chose `mechanism`, whose messages come in frames of kind `carrier`.
  void begin_exchange(Mechanism mechanism, FrameKind carrier);
  // Fails if a re-authentication changes the mechanism.
  Result<void, Rejection> check_mechanism() const;
  // The exchange succeeded. Returns the session's lifetime. A lifetime of 0 is unlimited, here and in
  // `lifetime_max_ms`.
  Result<std::int64_t, Rejection> complete(const Identity& identity, std::int64_t lifetime_max_ms, Instant now,
                                           WallTime wall_now);
  void fail() { state_ = State::failed; }

  bool has_logged_in() const { return user_.has_value(); }
  bool expects(FrameKind frame) const { return state_ == State::exchanging && carrier_ == frame; }
  Instant expires() const { return expires_; }
  Mechanism mechanism() const { return mechanism_; }

 private:
  enum class State : std::uint8_t { initial, exchanging, authenticated, failed };

  Verdict judge(FrameKind frame, Instant now);

  State state_ = State::initial;
  Mechanism mechanism_ = Mechanism::plain;
  Mechanism first_mechanism_ = Mechanism::plain;
  FrameKind carrier_ = FrameKind::authenticate;
  int frames_ = 0;  // in the present state
  std::optional<std::string> user_;
  Instant expires_ = Instant::never();
  Instant next_reauthentication_;
};

}  // namespace highwater::sasl
