// The signed JWT with which a client proves its identity to an OAuth provider (RFC 7523), from the keys
// sasl.oauthbearer.assertion.*. The files are read for every assertion, so they can be replaced at any time.
// Kafka: AssertionSupplierFactory (KIP-1139).
#pragma once

#include <cstdint>
#include <string>

#include "common/auth/settings/sasl_settings.h"
#include "common/foundation/base/time.h"

namespace highwater::auth {

class AssertionSource {
 public:
  // Whether the client credentials grant uses an assertion instead of a secret.
  static bool is_configured(const SaslSettings& settings);
  // Blocks. Fails unless an assertion can be created now.
  static Result<AssertionSource> read(const SaslSettings& settings);

  // Blocks. A failure names the key and never shows the content of a file.
  Result<std::string> create(WallTime now) const;

 private:
  Result<std::string> read_finished() const;
  Result<std::string> unsigned_text(WallTime now) const;
  Result<std::string> signature_of(const std::string& text) const;

  std::string file_;  // of a finished assertion; if set, the rest is unused
  std::string key_file_;
  std::string passphrase_;
  std::string template_file_;
  std::string algorithm_;
  Properties claims_;  // aud, iss and sub, as far as they are set
  std::int64_t expiry_seconds_ = 0;
  std::int64_t backdating_seconds_ = 0;
  bool has_id_ = false;
};

}  // namespace highwater::auth
