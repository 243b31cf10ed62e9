#include "common/foundation/crypto/base64.h"

#include <absl/strings/escaping.h>

namespace highwater::crypto {
namespace {

std::optional<std::string> decode(std::string_view text, bool (*unescape)(absl::string_view, std::string*)) {
  const std::size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  if (padding != 0 && text.size() % 4 != 0) return std::nullopt;
  text.remove_suffix(padding);
  std::string bytes;
  if (text.size() % 4 == 1 || !unescape({text.data(), text.size()}, &bytes)) return std::nullopt;
  // Abseil skips white space and further padding, which then leaves too few bytes.
  if (bytes.size() != text.size() * 3 / 4) return std::nullopt;
  return bytes;
}

}  // namespace

std::string encode_base64(std::string_view bytes) { return absl::Base64Escape({bytes.data(), bytes.size()}); }

std::optional<std::string> decode_base64(std::string_view text) { return decode(text, absl::Base64Unescape); }

std::string encode_base64url(std::string_view bytes) { return absl::WebSafeBase64Escape({bytes.data(), bytes.size()}); }

std::optional<std::string> decode_base64url(std::string_view text) { return decode(text, absl::WebSafeBase64Unescape); }

}  // namespace highwater::crypto
