#include "common/foundation/base/uuid.h"

#include <absl/strings/escaping.h>

#include <algorithm>

namespace highwater {

std::string Uuid::to_text() const {
  return absl::WebSafeBase64Escape({reinterpret_cast<const char*>(bytes.data()), bytes.size()});
}

std::optional<Uuid> Uuid::from_text(std::string_view text) {
  Uuid id;
  std::string decoded;
  if (text.size() != 22 || !absl::WebSafeBase64Unescape({text.data(), text.size()}, &decoded) ||
      decoded.size() != id.bytes.size())
    return std::nullopt;
  std::ranges::copy(decoded, id.bytes.begin());
  return id;
}

}  // namespace highwater
