// A provider's token for callers that may block. It is reused until its refresh time, and while the provider fails,
// until a second before it expires. Thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/auth/client/token_source.h"

namespace highwater::auth {

class TokenCache {
 public:
  explicit TokenCache(std::unique_ptr<TokenSource> source) : source_(std::move(source)) {}

  // Makes at most one request. Other callers do not wait for it while the old token is valid, and share its failure.
  Result<std::string, TokenSource::Error> token(const std::atomic<bool>& cancelled);

 private:
  std::optional<std::string> token_until(WallTime TokenCache::* limit);

  const std::unique_ptr<const TokenSource> source_;
  std::mutex requesting_;  // for the next two
  TokenSource::Error failure_;
  Instant retry_at_;
  std::mutex mutex_;  // for the rest
  std::string token_;
  WallTime refresh_at_;
  WallTime usable_until_;
};

}  // namespace highwater::auth
