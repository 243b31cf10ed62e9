#include "common/machines/sasl/session.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::sasl {
namespace {

// A client may have to step down through the versions of ApiVersions.
constexpr int api_versions_max = 5;
constexpr int exchange_messages_max = 10;
constexpr Duration reauthentication_interval_min = Duration::from_seconds(1);
// Clients convert the lifetime to nanoseconds, which must not overflow.
constexpr std::int64_t century_ms = std::int64_t{100} * 365 * 86'400'000;

}  // namespace

Verdict Session::admit(FrameKind frame, Instant now) {
  const Verdict verdict = judge(frame, now);
  if (verdict != Verdict::serve && verdict != Verdict::login) fail();
  return verdict;
}

Verdict Session::judge(FrameKind frame, Instant now) {
  switch (state_) {
    case State::initial:
      if (frame == FrameKind::handshake) return Verdict::login;
      if (frame == FrameKind::api_versions && ++frames_ <= api_versions_max) return Verdict::serve;
      break;
    case State::exchanging:
      if (frame == carrier_ && ++frames_ <= exchange_messages_max) return Verdict::login;
      // Other requests get no response, which would mean parsing them for a client that is not logged in.
      if (carrier_ == FrameKind::authenticate && (frame == FrameKind::api_versions || frame == FrameKind::handshake))
        return Verdict::illegal_state;
      break;
    case State::authenticated:
      if (frame == FrameKind::raw_message) break;
      if (frame == FrameKind::handshake && expires_ != Instant::never() && now >= next_reauthentication_) {
        next_reauthentication_ = now + reauthentication_interval_min;
        return Verdict::login;
      }
      return now > expires_ ? Verdict::expired : Verdict::serve;
    case State::failed:
      break;
  }
  return Verdict::unauthenticated;
}

void Session::begin_exchange(Mechanism mechanism, FrameKind carrier) {
  state_ = State::exchanging;
  mechanism_ = mechanism;
  if (!has_logged_in()) first_mechanism_ = mechanism;
  carrier_ = carrier;
  frames_ = 0;
}

Result<void, Rejection> Session::check_mechanism() const {
  if (mechanism_ == first_mechanism_) return {};
  return reject(
      "the mechanism changed",
      fmt::format("SASL mechanism '{}' requested by client is not supported for re-authentication of mechanism '{}'",
                  mechanism_name(mechanism_), mechanism_name(first_mechanism_)));
}

Result<std::int64_t, Rejection> Session::complete(const Identity& identity, std::int64_t lifetime_max_ms, Instant now,
                                                  WallTime wall_now) {
  if (user_ && *user_ != identity.user) {
    return reject(
        "the user changed",
        fmt::format("Cannot change principals during re-authentication from User.{}: User.{}", *user_, identity.user));
  }
  std::int64_t lifetime_ms = std::clamp<std::int64_t>(lifetime_max_ms, 0, century_ms);
  if (identity.expires) {
    if (*identity.expires <= wall_now) return reject("the token has expired");
    lifetime_ms = std::min(identity.expires->ms - wall_now.ms, lifetime_ms > 0 ? lifetime_ms : century_ms);
  }
  state_ = State::authenticated;
  user_ = identity.user;
  expires_ = lifetime_ms > 0 ? now + Duration::from_ms(lifetime_ms) : Instant::never();
  return lifetime_ms;
}

}  // namespace highwater::sasl
