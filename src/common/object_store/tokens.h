// OAuth 2 access tokens, as Google's and Microsoft's token services and metadata servers return them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/object_store/credential_context.h"
#include "common/object_store/request.h"

namespace highwater::object_store {

struct Token {
  std::string text;
  std::optional<std::int64_t> expires_ms;
  bool is_from_file = false;  // the expiry only limits the use while the file is unreadable
};

// `secret` is what the request had. An error does not show it, even if the server repeats it.
StoreResult<Token> token_in(const Result<http::Response, http::ClientError>& response, std::string_view server,
                            std::string_view secret, std::int64_t now_ms);
// Posts the form, which has `secret`.
StoreResult<Token> request_token(const CredentialContext& context, const std::string& url, const Parameters& form,
                                 std::string_view secret);
// Whoever sees a token can use it, so it goes only over TLS or to loopback. `name` is that of the URL in the failure.
StoreResult<> check_private(const std::string& url, std::string_view name, Error::Cause cause = Error::Cause::other);

}  // namespace highwater::object_store
