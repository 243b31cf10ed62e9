// Values of one schema in the form of another, for schema.compatibility. Nothing of a value is ever dropped. Pure.
#pragma once

#include "connect/api/record.h"

namespace highwater::connect::storage {

// Whether `to` holds every value of `from`: it has the same names and fields, with wider numbers at most, and its other
// fields are optional or have a default.
bool can_project(const Schema& from, const Schema& to);
Value project(const Value& value, const Schema& from, const Schema& to);

}  // namespace highwater::connect::storage
