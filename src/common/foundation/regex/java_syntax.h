// Translates the parts of Java's pattern syntax that PCRE2 lacks or reads differently: nested and intersected character
// classes, \uXXXX, \0ooo and Java's property names. Syntax errors are left for PCRE2 to report.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater {

Result<std::string> java_pattern_to_pcre2(std::string_view pattern);

}  // namespace highwater
