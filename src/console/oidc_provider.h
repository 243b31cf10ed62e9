// Requests to the OpenID provider. Its metadata and keys are fetched on first use, and again after an hour; the keys
// also when a token names an unknown one. Thread-safe. Each request blocks for at most 5 seconds.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "common/machines/sasl/jwt.h"
#include "console/oidc/messages.h"
#include "console/oidc_settings.h"

namespace highwater::console {

struct OidcError {
  enum class Kind : std::uint8_t {
    unavailable,      // no verdict: a later attempt may succeed
    refused,          // by the provider, or its token is not valid
    not_allowed,      // the user lacks the claim
    too_many_groups,  // the provider has left the claim out
  };
  Kind kind = Kind::unavailable;
  std::string text;  // for the log; it has no secret
};

template <class T>
using OidcResult = Result<T, OidcError>;

class OidcProvider {
 public:
  // `settings` outlives the provider.
  explicit OidcProvider(const OidcSettings& settings) : settings_(settings), client_(settings.client) {}

  OidcResult<oidc::Metadata> metadata();
  // `grant` has the form fields of the grant type.
  OidcResult<oidc::Tokens> request_tokens(std::vector<http::Field> grant);
  // Checks the signature and the claims, and returns those.
  OidcResult<Json> verify_id_token(std::string_view token, const oidc::IdTokenRules& rules);
  // Adds nothing if the provider has no such endpoint, or does not take the token there.
  OidcResult<void> add_user_info(Json& claims, std::string_view access_token, std::string_view subject);
  // RFC 7009. Does nothing if the provider has no such endpoint.
  OidcResult<void> revoke(std::string refresh_token);

 private:
  template <class T>
  struct Cached {
    std::shared_ptr<const T> value;
    Instant stale_at;
  };

  template <class T, class Parse>
  OidcResult<std::shared_ptr<const T>> load(Cached<T>& cached, const std::string& url, Parse parse);
  OidcResult<sasl::Signature> signature_of(std::string_view token);
  // A status that tells of an overloaded or broken provider is an error.
  OidcResult<http::Response> send(const http::ClientRequest& request) const;
  OidcResult<http::Response> post_as_client(const oidc::Metadata& metadata, const std::string& url,
                                            std::vector<http::Field> fields) const;

  const OidcSettings& settings_;
  http::Client client_;
  std::mutex mutex_;  // for the following; never held during a request
  Cached<oidc::Metadata> metadata_;
  Cached<sasl::KeySet> keys_;
};

}  // namespace highwater::console
