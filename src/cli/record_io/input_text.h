// Converts a stream of saved text to UTF-8, piece by piece, as decode_saved_text() does for a whole file. Records may
// be binary, so all other input passes unchanged, and UTF-16 without a byte order mark must begin with four Latin
// letters or signs.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::tools {

class InputText {
 public:
  // An empty piece is the end. What may be the beginning of a mark or of a character waits for the next piece.
  Result<std::string> convert(std::string_view piece);
  bool is_utf16() const { return mark_ && !mark_->empty(); }

 private:
  Result<void> detect();

  std::optional<std::string_view> mark_;  // of UTF-16, or empty for other input; nothing until that is known
  std::string waiting_;
  bool has_ended_ = false;
};

}  // namespace highwater::tools
