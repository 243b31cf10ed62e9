// Runs one test case (docs/sql/sql-testing.md) with the server's engine, operators and serializers, on topics in
// memory.
#pragma once

#include <string>
#include <vector>

#include "common/foundation/json/json.h"

namespace highwater::sql {

// One case for each combination of the lists `format` and `config`, which replace {FORMAT} and {CONFIG}.
std::vector<Json> expand_case(Json test);

// Fails with the first difference. A case that passes returns the error that it expected, if any.
Result<std::string> run_case(const Json& test);

}  // namespace highwater::sql
