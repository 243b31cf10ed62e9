// Text as editors save it: UTF-8, with or without a byte order mark.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater {

struct SavedText {
  std::string text;        // without its mark
  bool says_utf8 = false;  // it had a mark, and is valid; otherwise the caller checks it, or reads it as Latin-1
};

// Refuses UTF-16 and UTF-32, and names the command that converts them.
Result<SavedText> decode_saved_text(std::string_view bytes);

}  // namespace highwater
