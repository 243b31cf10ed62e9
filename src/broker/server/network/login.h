// The SASL login of one connection. It sees every frame before a handler does, and serves those of the login itself, so
// no quota or access rule applies to them. It moves between cores with its connection.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "broker/auth/group_sources.h"
#include "broker/auth/sasl_listener.h"
#include "broker/auth/stored_credential.h"
#include "broker/server/network/answer.h"
#include "broker/server/network/refusal_log.h"
#include "common/machines/sasl/session.h"

namespace highwater::server {

class Login {
 public:
  explicit Login(std::shared_ptr<const auth::SaslListener> listener) : listener_(std::move(listener)) {}

  bool has_succeeded() const { return session_.has_logged_in(); }
  // The next frame has no request header. Pass it on with a default-constructed one.
  bool expects_raw_message() const { return session_.expects(sasl::FrameKind::raw_message); }

  sasl::Verdict admit(const RequestHeader& header, Instant now);
  // For every verdict but `serve`. On success, sets the peer's principal.
  io::Task<Answer> serve(sasl::Verdict verdict, RequestContext& context, RefusalLog& log);

  Instant expires() const { return session_.expires(); }
  // Returns why the credential of the last login no longer holds, or nothing while it does.
  std::optional<std::string_view> revocation(const metadata::MetadataImage& image, WallTime now) const {
    return credential_ ? credential_->revocation(image, now) : std::nullopt;
  }

 private:
  struct Outcome {
    Answer answer;
    std::string complaint;  // for the log
  };

  Outcome handshake(RequestContext& context);
  io::Task<Outcome> authenticate(RequestContext& context);
  Outcome accept(RequestContext& context, const sasl::ServerReply& reply, auth::Membership membership);
  Outcome reject(RequestContext& context, sasl::Rejection rejection);

  std::shared_ptr<const auth::SaslListener> listener_;
  sasl::Session session_;
  Duration session_lifetime_;
  std::optional<auth::StoredCredential> credential_;
  std::unique_ptr<auth::ServerExchange> exchange_;
  std::optional<std::string> announced_error_;  // sent as a challenge; the next message gets it as the failure
};

}  // namespace highwater::server
