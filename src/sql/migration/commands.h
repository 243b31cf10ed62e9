// Reads the commands that releases up to 1.4.0 have stored as commands of today's format. It is the only code that
// knows their formats (docs/dev/formats/sql.md). It is pure and writes nothing, so it cannot be interrupted.
#pragma once

#include "common/foundation/json/json.h"

namespace highwater::sql {

// Returns any other value as it is.
Json migrated_command(Json command);

}  // namespace highwater::sql
