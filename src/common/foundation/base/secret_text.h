// Decides what is secret in a setting or an argument, for every command, API, error and log that shows one. It judges
// by names and forms, and errs towards secrets. A caller that knows a key's type also hides its passwords.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace highwater {

inline constexpr std::string_view hidden_text = "[hidden]";

// Whether the whole value of this key, variable or header is secret. Case is ignored, and '.', '_' and '-' are equal.
bool names_secret(std::string_view key);

// Views into `value`, in order and without overlap:
// - all of it if the key names a secret;
// - the user info and the query of a URL, and its path, where a webhook has its token, unless that names a database or
//   a file;
// - all that follows an assignment such as `password=`, or a header such as `Authorization:`.
std::vector<std::string_view> secret_parts(std::string_view key, std::string_view value);

// With hidden_text for each of these parts. The key of an argument is empty.
std::string hide_secrets(std::string_view key, std::string_view value);

}  // namespace highwater
