// A view's topic must keep NULL, because other views read it.
#pragma once

#include "sql/formats/schemas.h"

namespace highwater::sql {

struct ViewOrigin {
  const Source* replaced = nullptr;
  bool has_new_topic = false;
  bool names_value_format = false;  // the statement sets it, so it is not inherited
};

// Completes the formats that a view has inherited or named. An existing topic keeps the format that it has.
SqlResult<void> keep_nulls(Source& view, const ViewOrigin& origin, const RegistryPtr& registry);

}  // namespace highwater::sql
