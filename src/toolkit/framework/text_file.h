// Small files that command lines name.
#pragma once

#include <string>

#include "toolkit/framework/refusal.h"

namespace highwater::tools {

inline constexpr std::size_t text_file_limit = 64 << 20;  // bytes; a larger file is refused

// Refuses as Java's Files do: the exception's name says what is wrong, its text is the path.
Outcome<std::string> read_text_file(const std::string& path);
// The same as Kafka's Utils.readFileAsString refuses it, with the path in the text.
Outcome<std::string> read_whole_file(const std::string& path);

}  // namespace highwater::tools
