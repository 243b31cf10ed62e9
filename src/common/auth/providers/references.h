// Resolves the references in a whole set of settings, with the providers that the set itself declares. Blocks on files.
// A failure names the key and the cause.
#pragma once

#include "common/foundation/base/properties.h"

namespace highwater::auth {

// The declarations stay in the result, for dynamic settings and connectors.
Result<Properties> resolve_node_file(Properties values);

// The same. In addition, PREFIX.config.providers declares providers for the keys below PREFIX, as a Java client that is
// given those keys would read it. These declarations are removed: a service passes its users' passwords to its clients,
// which therefore must never resolve anything.
Result<Properties> resolve_service_file(Properties values);

// The declarations that took effect are removed, so that nothing is resolved twice.
Result<Properties> resolve_client_settings(Properties values);

}  // namespace highwater::auth
