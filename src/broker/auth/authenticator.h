// The server side of one SASL mechanism. Slow or blocking steps run on a thread of the authenticator's own, so peers
// that have not logged in cannot hold up a reactor or its worker.
#pragma once

#include <memory>
#include <string>

#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/machines/metadata/image.h"
#include "common/machines/sasl/mechanism.h"

namespace highwater::auth {

class LdapDirectory;
class SaslSettings;

// One login on one connection. Its authenticator outlives it.
class ServerExchange {
 public:
  virtual ~ServerExchange() = default;
  // Not called again after a rejection or an identity.
  virtual io::Task<sasl::ServerStep> step(io::Reactor& reactor, metadata::ImageHandle image, std::string message) = 0;
};

// Shared by the connections of a listener on all cores.
class Authenticator {
 public:
  virtual ~Authenticator() = default;
  virtual std::unique_ptr<ServerExchange> begin() = 0;
  // The directory that checks the passwords, if any.
  virtual std::shared_ptr<LdapDirectory> directory() const { return nullptr; }
  // Whether its identities have groups.
  virtual bool reads_groups() const { return false; }
};

using AuthenticatorResult = Result<std::unique_ptr<Authenticator>>;

AuthenticatorResult plain_authenticator(const SaslSettings& settings, const Logger& log);
AuthenticatorResult scram_authenticator(const SaslSettings& settings);
AuthenticatorResult oauth_authenticator(const SaslSettings& settings, const Logger& log);
AuthenticatorResult kerberos_authenticator(const SaslSettings& settings);

}  // namespace highwater::auth
