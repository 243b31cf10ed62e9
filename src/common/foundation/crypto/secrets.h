// Hashes, HMACs and comparison of secrets, by OpenSSL. Binary values are held in strings. Safe on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace highwater::crypto {

enum class Hash : std::uint8_t { sha_256, sha_512 };

std::string hash_of(Hash hash, std::string_view bytes);
std::string hmac_of(Hash hash, std::string_view key, std::string_view bytes);

// Takes the same time wherever the two differ.
bool equal_secrets(std::string_view left, std::string_view right);

// Unpredictable bytes for nonces and salts. Only drivers call this; state machines get the result as an argument.
std::string secure_random(std::size_t size);

}  // namespace highwater::crypto
