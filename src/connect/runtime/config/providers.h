// References such as ${file:PATH:KEY} in connector configurations (KIP-297). Whoever may create a connector can read
// what a provider reaches, so the worker's file must name each provider and its directories or variables.
#pragma once

#include <string>
#include <string_view>

#include "common/auth/providers/config_providers.h"
#include "connect/api/secrets.h"

namespace highwater::connect {

// Adds what it inserts to `secrets`.
Result<std::string> resolve_references(const auth::ConfigProviders& providers, std::string_view key,
                                       std::string_view value, Secrets& secrets);

}  // namespace highwater::connect
