// The types in which groups keep what clients can grow, so that it is counted (common/foundation/base/counted.h).
#pragma once

#include <string>

#include "common/foundation/base/counted_value.h"

namespace highwater::group {

template <class T>
using GroupValue = CountedValue<StateKind::groups, T>;
using GroupText = GroupValue<std::string>;
using GroupTexts = CountedSet<StateKind::groups, GroupText>;
template <class Value>
using ById = CountedMap<StateKind::groups, GroupText, Value>;

}  // namespace highwater::group
