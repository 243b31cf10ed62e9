// The client of a Schema Registry's HTTP API, for a caller that has its own options for TLS and login.
#pragma once

#include <highwater/serde/registry.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/http/client/client.h"

namespace highwater::serde {

inline constexpr std::size_t default_cached_schemas = 1000;

// `urls` are separated by commas. A user and password in a URL apply unless the options have credentials.
Result<std::shared_ptr<Registry>> open_http_registry(std::string_view urls, http::ClientOptions options,
                                                     std::size_t cached_schemas = default_cached_schemas);
// Why open_http_registry() would refuse `urls`, for a caller that names the setting itself.
std::optional<std::string> why_invalid_registry_urls(std::string_view urls);
// `url` has no credentials and no trailing slash.
std::shared_ptr<Registry> http_registry_on(std::string url, http::Client client);

}  // namespace highwater::serde
