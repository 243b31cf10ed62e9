// security.protocol and the ssl.* and sasl.* settings of a client. Reads the files that they name, which blocks.
#pragma once

#include "client/cluster/settings.h"
#include "common/link/security.h"

namespace highwater::client {

void read_security(SettingReader& reader, link::Security& security);

}  // namespace highwater::client
