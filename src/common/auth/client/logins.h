// Creates the SASL credentials of a client or a node from its settings. Reads local files, but contacts no server. A
// failure names the key and the cause.
#pragma once

#include <memory>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "common/link/sasl_login.h"

namespace highwater::auth {

class SaslSettings;

using LoginResult = Result<std::shared_ptr<link::SaslLogin>>;

// From sasl.mechanism, and sasl.jaas.config or the section KafkaClient.
LoginResult client_login(const Properties& values);
// Whether a client reads that sasl.* key.
bool is_client_sasl_key(std::string_view key);
// For connections to `listener` of other nodes, from that listener's JAAS entry.
LoginResult node_login(const Properties& values, std::string_view listener, std::string_view mechanism_key);

// By mechanism.
LoginResult password_login(const SaslSettings& settings);
LoginResult oauth_login(const SaslSettings& settings);
LoginResult kerberos_login(const SaslSettings& settings);
LoginResult msk_login(const SaslSettings& settings);

}  // namespace highwater::auth
