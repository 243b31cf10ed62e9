// PostgreSQL's regular expressions in Java's syntax.
#pragma once

#include <string>
#include <string_view>

namespace highwater::sql {

// Classes such as [[:alpha:]] cover Unicode, a dot matches a line break, and \m, \M and \y are word boundaries.
// Of several alternatives, the first that matches still wins, and not the longest.
std::string posix_to_java_regex(std::string_view pattern);

}  // namespace highwater::sql
