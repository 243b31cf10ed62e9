// Base64 (RFC 4648). Decoders accept missing padding, as Java's do, and return nothing for any other deviation.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace highwater::crypto {

std::string encode_base64(std::string_view bytes);
std::optional<std::string> decode_base64(std::string_view text);

// The URL-safe alphabet, written without padding.
std::string encode_base64url(std::string_view bytes);
std::optional<std::string> decode_base64url(std::string_view text);

}  // namespace highwater::crypto
