// As standard_instances.h, for the services.
#pragma once

#include "common/foundation/json/json.h"
#include "highwater/serde.h"
#include "standard_instances.h"

namespace highwater_precompiled {

inline void use_services(const highwater::Json& json, const highwater::serde::Value& value) {
  use_containers(json);
  use_containers(value);
}

}  // namespace highwater_precompiled
