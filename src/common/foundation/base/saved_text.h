// Text as editors save it. A mark at its beginning (U+FEFF) says UTF-8 or UTF-16; where a zero byte stands beside the
// first character, it is UTF-16 without a mark.
#pragma once

#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater {

struct SavedText {
  std::string text;        // without its mark
  bool says_utf8 = false;  // it had a mark or was UTF-16, and `text` is UTF-8; else these are the bytes that came
};

// Fails with what is wrong and how to save it.
Result<SavedText> decode_saved_text(std::string_view bytes);

}  // namespace highwater
