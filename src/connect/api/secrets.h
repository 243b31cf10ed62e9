// The secrets of one connector, and their removal from text for logs, statuses and responses.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace highwater::connect {

inline constexpr std::string_view hidden = "[hidden]";

// Judges by the name, as for "basic.auth.user.info".
bool is_secret_key(std::string_view key);

class Secrets {
 public:
  void add(std::string_view secret, std::string_view replacement = hidden);
  // Adds the value if is_secret_key(), and the passwords in SCHEME://USER:PASSWORD@HOST and password=PASSWORD.
  void add_from(std::string_view key, std::string_view value);
  std::string redact(std::string_view text) const;

 private:
  std::vector<std::pair<std::string, std::string>> replacements_;  // the longest secret first
};

}  // namespace highwater::connect
