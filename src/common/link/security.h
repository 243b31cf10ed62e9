// How an outgoing connection is secured: TLS first, then a SASL login. Empty means PLAINTEXT. Copies share their
// credentials, and may be used on any core.
#pragma once

#include <memory>

namespace highwater::io::tls {
class ContextSource;
}

namespace highwater::link {

class AuthenticationLog;
class SaslLogin;

struct Security {
  std::shared_ptr<const io::tls::ContextSource> tls;
  std::shared_ptr<SaslLogin> sasl;
  std::shared_ptr<AuthenticationLog> log = nullptr;  // null: the owner of the channel reports failures
};

}  // namespace highwater::link
