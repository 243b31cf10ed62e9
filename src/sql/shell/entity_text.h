// The results of /ksql as text for people.
#pragma once

#include <string>

#include "common/foundation/json/json.h"

namespace highwater::sql {

std::string entity_text(const Json& entity);

}  // namespace highwater::sql
