// Sort keys in the order of the C library's strcoll(), by which PostgreSQL compares text.
//
// They are those of strxfrm(), except for their second level. Locales read the digits and signs backward there, and
// glibc's strcoll() loses some of them on the way. So "db5.3-dev" sorts before "db5.3++-dev" only in strcoll().
#pragma once

#include <string_view>

#include "sql/types/collation.h"

namespace highwater::sql {

// Fails if the host lacks the locale.
Result<Collator::Mapping> libc_weights(std::string_view name);

}  // namespace highwater::sql
