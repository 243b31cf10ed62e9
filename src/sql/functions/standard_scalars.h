// Where the scalar functions of standard SQL differ from those of ksqlDB.
#pragma once

#include "sql/functions/scalar.h"

namespace highwater::sql {

// `function` itself, except that ROUND takes halves away from zero.
const ScalarFunction& standard_scalar(const ScalarFunction& function);
// `function` itself, except that REGEXP_REPLACE also takes \1 for a group.
const ScalarFunction& with_back_references(const ScalarFunction& function);

}  // namespace highwater::sql
