#include "common/machines/sasl/session.h"

#include <doctest/doctest.h>

namespace highwater::sasl {
namespace {

Instant at_ms(std::int64_t ms) { return Instant{} + Duration::from_ms(ms); }

Session logged_in(std::int64_t lifetime_ms) {
  Session session;
  session.begin_exchange(Mechanism::plain, FrameKind::authenticate);
  REQUIRE(session.complete({"ann"}, lifetime_ms, {}, {}).has_value());
  return session;
}

TEST_CASE("before the login only a few ApiVersions and the handshake are admitted") {
  for (const FrameKind frame : {FrameKind::other, FrameKind::authenticate, FrameKind::raw_message}) {
    Session session;
    CHECK(session.admit(frame, {}) == Verdict::unauthenticated);
    CHECK(session.admit(FrameKind::handshake, {}) == Verdict::unauthenticated);
  }
  Session session;
  for (int i = 0; i < 5; ++i) CHECK(session.admit(FrameKind::api_versions, {}) == Verdict::serve);
  CHECK(session.admit(FrameKind::api_versions, {}) == Verdict::unauthenticated);
}

TEST_CASE("a session lasts for the shorter of the limit and the credential") {
  CHECK(Session().complete({"ann"}, 0, {}, {}).value() == 0);
  CHECK(Session().complete({"ann", WallTime{700}}, 0, {}, {200}).value() == 500);
  CHECK(Session().complete({"ann", WallTime{700}}, 300, {}, {200}).value() == 300);
  CHECK(!Session().complete({"ann", WallTime{200}}, 300, {}, {200}).has_value());
  CHECK(logged_in(300).admit(FrameKind::other, at_ms(300)) == Verdict::serve);
  CHECK(logged_in(300).admit(FrameKind::other, at_ms(301)) == Verdict::expired);
  CHECK(logged_in(INT64_MAX).admit(FrameKind::other, at_ms(301)) == Verdict::serve);
}

TEST_CASE("re-authentication needs a lifetime, keeps user and mechanism, and comes once a second") {
  CHECK(logged_in(0).admit(FrameKind::handshake, at_ms(5000)) == Verdict::serve);
  Session session = logged_in(2000);
  CHECK(session.admit(FrameKind::handshake, at_ms(5000)) == Verdict::login);
  session.begin_exchange(Mechanism::gssapi, FrameKind::authenticate);
  CHECK(!session.check_mechanism().has_value());
  session.begin_exchange(Mechanism::plain, FrameKind::authenticate);
  CHECK(Session(session).admit(FrameKind::other, at_ms(5000)) == Verdict::unauthenticated);
  CHECK(!session.complete({"bob"}, 2000, at_ms(5000), {}).has_value());
  CHECK(session.complete({"ann"}, 2000, at_ms(5000), {}).has_value());
  CHECK(session.admit(FrameKind::handshake, at_ms(5999)) == Verdict::serve);
  CHECK(session.admit(FrameKind::handshake, at_ms(6000)) == Verdict::login);
}

}  // namespace
}  // namespace highwater::sasl
