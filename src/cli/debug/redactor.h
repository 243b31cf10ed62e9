// Removes credentials from what goes into a debug bundle. Nodes neither return nor log the settings that are secret.
// This covers credentials within other values, such as a URL with a password. Pure.
#pragma once

#include <re2/re2.h>

#include <string>
#include <string_view>

#include "common/foundation/json/json.h"

namespace highwater::tools {

inline constexpr std::string_view hidden_value = "[hidden]";

class Redactor {
 public:
  Redactor();

  std::string text(std::string text) const;
  void strings_of(highwater::Json& json) const;

 private:
  RE2 url_login_;
  RE2 url_query_;
  RE2 assignment_;
  RE2 web_token_;
  RE2 private_key_;
};

}  // namespace highwater::tools
