// Access tokens from sasl.oauthbearer.token.endpoint.url: by the client credentials grant with a secret or an
// assertion, by the jwt-bearer grant, or from a file, which is read for every login. A token is reused until its
// refresh time, and while the provider fails, until it expires. Used from any core.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/auth/client/assertion.h"
#include "common/auth/settings/provider_endpoint.h"
#include "common/io/linux/identity/blocking_worker.h"
#include "common/machines/sasl/jwt.h"

namespace highwater::auth {

class TokenSource {
 public:
  struct Error {
    std::string text;
    bool retriable = false;
  };

  static Result<std::unique_ptr<TokenSource>> create(const SaslSettings& settings);
  static Result<std::unique_ptr<TokenSource>> create(const SaslSettings& settings, ProviderEndpoint endpoint);
  TokenSource(const SaslSettings& settings, ProviderEndpoint endpoint, std::optional<AssertionSource> assertions);

  // Retries an unavailable provider for sasl.login.retry.backoff.max.ms.
  io::Task<Result<std::string, Error>> token(io::Reactor& reactor);

  // For callers that cache the token themselves. One request, which blocks.
  Result<sasl::AccessToken, Error> request(WallTime now, const std::atomic<bool>& cancelled) const;
  std::int64_t refresh_after_ms(std::int64_t lifetime_ms) const;

 private:
  std::optional<std::string> cached(WallTime now);
  // On the worker.
  Result<std::string, Error> refresh(WallTime now);
  Result<io::HttpResponse, Error> fetch(WallTime now, const std::atomic<bool>& cancelled) const;

  ProviderEndpoint endpoint_;
  std::optional<AssertionSource> assertions_;  // if set, the form ends with the name of the field for one
  Duration backoff_;
  Duration backoff_max_;
  double window_factor_;
  double window_jitter_;
  double period_min_ms_;
  double buffer_ms_;
  std::mutex mutex_;  // for the next two
  sasl::AccessToken token_;
  WallTime refresh_at_;
  io::BlockingWorker worker_{"hw-oauth-login"};  // last: its jobs use the other members
};

}  // namespace highwater::auth
