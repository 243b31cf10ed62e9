// The login of an HTTP client with a bearer token, from the bearer.auth.* keys of Confluent's registry clients
// (SchemaRegistryClientConfig). The token is fixed, or is fetched from an OAuth provider when a request needs one.
#pragma once

#include <string_view>

#include "common/foundation/base/properties.h"
#include "common/http/client/client.h"

namespace highwater::auth {

inline constexpr char bearer_source_key[] = "bearer.auth.credentials.source";
inline constexpr char bearer_issuer_key[] = "bearer.auth.issuer.endpoint.url";
inline constexpr char bearer_token_key[] = "bearer.auth.token";
inline constexpr char inherited_bearer_source[] = "SASL_OAUTHBEARER_INHERIT";

bool is_bearer_setting(std::string_view key);
// The bearer settings under the prefix that have a value, without the prefix.
Properties bearer_settings(const Properties& values, std::string_view prefix);
// The same for files in which each key may have the prefix schema.registry., which wins.
Properties registry_bearer_settings(const Properties& values);
// In upper case; empty if it is not set.
std::string bearer_source(const Properties& bearer);
// Whether the tokens come from a provider.
bool renews_tokens(const Properties& bearer);

// Contacts no server. `options` has its TLS settings, which OAUTHBEARER also uses for the provider; a password in it
// wins over a fixed token. SASL_OAUTHBEARER_INHERIT reads the sasl.* keys of `kafka`: a client's, or with `listener`
// those of a node.
Result<void> add_bearer_login(const Properties& bearer, const Properties& kafka, http::ClientOptions& options,
                              std::string_view listener = {});

}  // namespace highwater::auth
