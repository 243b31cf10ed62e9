// The error of a call of the Schema Registry for which a permission is missing.
#pragma once

#include "serde/registry/errors.h"

namespace highwater::sql {

inline bool lacks_permission(const serde::Error& error) { return error.code == serde::registry_code::forbidden; }

}  // namespace highwater::sql
