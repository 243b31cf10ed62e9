// The client side of SASL as a Channel sees it. The module auth/client implements it for each mechanism.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"
#include "common/io/reactor.h"

namespace highwater::link {

// One login on one connection. Its SaslLogin outlives it.
class SaslExchange {
 public:
  // The next message to send, or nothing when the login is complete.
  using Step = Result<std::optional<std::string>>;

  virtual ~SaslExchange() = default;
  // `challenge` is the server's last message; empty in the first call.
  virtual io::Task<Step> respond(std::string challenge) = 0;
  // True if a later login may succeed: respond() failed because the KDC or a provider is unavailable, or the rejection
  // was only for the rate of logins.
  virtual bool failure_is_retriable() const { return false; }
  // The server has refused the credentials, or could not check them. `message` is its own.
  virtual void on_rejection(bool /*is_refusal*/, std::string_view /*message*/) {}
};

// The credentials of a client or node. Shared by its connections on all cores.
class SaslLogin {
 public:
  virtual ~SaslLogin() = default;
  virtual std::string_view mechanism() const = 0;
  // True if a renewal gains nothing until the credential has been replaced, late in its life.
  virtual bool replaces_credential() const { return false; }
  virtual std::unique_ptr<SaslExchange> begin(io::Reactor& reactor, const std::string& host) = 0;
};

}  // namespace highwater::link
