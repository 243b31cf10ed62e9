// Recognizes a query that only filters or rekeys a stream, so that its values need not be decoded and encoded again.
#pragma once

#include <optional>

#include "sql/formats/passing_codec.h"
#include "sql/plan/plan.h"

namespace highwater::sql {

std::optional<PassThrough> find_pass_through(const Plan& plan, const Source& target);

}  // namespace highwater::sql
