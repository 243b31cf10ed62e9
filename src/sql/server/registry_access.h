// The Schema Registry with one user's rights.
#pragma once

#include "service/registry_access/registry_access.h"
#include "sql/formats/schemas.h"

namespace highwater::sql {

using services::RegistryAccess;

}  // namespace highwater::sql
