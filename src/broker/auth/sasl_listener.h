// The SASL mechanisms and login limits of one listener. Created at the start and shared by all cores.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/auth/authenticator.h"
#include "common/foundation/base/properties.h"

namespace highwater::auth {

struct EnabledMechanism {
  sasl::Mechanism mechanism;
  Duration session_lifetime;  // connections.max.reauth.ms; 0 is unlimited
  std::unique_ptr<Authenticator> authenticator;
};

struct SaslListener {
  std::vector<EnabledMechanism> mechanisms;
  std::size_t frame_bytes_max = 0;  // before the login
  Duration login_timeout;           // from the accept to the end of the login
  Duration failure_delay;

  // Blocks while it reads JAAS files, keytabs and key sets. A failure names the key and the cause.
  static Result<std::shared_ptr<const SaslListener>> create(const Properties& values, std::string_view listener,
                                                            const Logger& log);

  // Returns null if the mechanism is not enabled.
  const EnabledMechanism* find(std::string_view name) const;
};

}  // namespace highwater::auth
