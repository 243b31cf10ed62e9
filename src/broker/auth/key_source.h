// The signature keys at sasl.oauthbearer.jwks.endpoint.url. A login fetches them again when they are older than the
// refresh interval, or when its token names an unknown key, but at most once a second. While the provider fails, the
// last keys stay in use. Used from any core.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/auth/settings/provider_endpoint.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/retry.h"
#include "common/io/linux/identity/blocking_worker.h"
#include "common/machines/sasl/jwt.h"

namespace highwater::auth {

class KeySource {
 public:
  // Blocks for the first fetch, and fails without keys.
  static Result<std::unique_ptr<KeySource>> create(const SaslSettings& settings, const Logger& log);
  KeySource(const SaslSettings& settings, ProviderEndpoint endpoint, Logger log);

  io::Task<sasl::Signature> verify(io::Reactor& reactor, std::string token);

 private:
  Result<std::shared_ptr<const sasl::KeySet>> fetch() const;
  // Returns true if the login should wait for the fetch.
  bool refresh_if_stale(Instant now);
  void refresh(Instant now);
  std::shared_ptr<const sasl::KeySet> keys();

  ProviderEndpoint endpoint_;
  Logger log_;
  Duration refresh_interval_;

  std::mutex mutex_;  // for this group
  std::shared_ptr<const sasl::KeySet> keys_;
  Instant stale_at_;  // the first login fetches again: the start may be long ago
  Instant next_fetch_;
  Retry retry_;
  std::optional<Failure> unlogged_;

  // Last: their jobs use the other members. Two, so that a slow provider does not delay tokens with known keys.
  io::BlockingWorker verifier_{"hw-jwt"};
  io::BlockingWorker fetcher_{"hw-jwks"};
};

}  // namespace highwater::auth
