// The ssl.* keys of one client or listener. A key with the listener's prefix overrides the bare key.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"

namespace highwater::io::tls {

class Settings {
 public:
  // `prefix` is empty, or like "listener.name.internal.".
  explicit Settings(const Properties& properties, std::string prefix = {});

  // The trimmed value, which may be empty.
  std::optional<std::string> find(std::string_view key) const;
  std::string text(std::string_view key) const { return find(key).value_or(""); }
  std::string lower_case(std::string_view key, std::string_view fallback) const;
  std::vector<std::string> list(std::string_view key) const;
  // The key as the user wrote it, for messages.
  std::string name(std::string_view key) const;

  bool operator==(const Settings&) const = default;

 private:
  std::string prefix_;
  Properties values_;
};

}  // namespace highwater::io::tls
