// The settings with which a stored or migrated source of change events keeps its mode; see
// ConnectorClass::former_defaults. Pure.
#pragma once

#include "connect/api/config.h"

namespace highwater::connect::capture {

Properties former_defaults(const Properties& given);

}  // namespace highwater::connect::capture
