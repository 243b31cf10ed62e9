// Judges the keys that no part of a connector defines. Apache's worker ignores them, so existing files have many. Pure.
#pragma once

#include <string>
#include <vector>

#include "connect/api/config.h"

namespace highwater::connect {

class KnownKeys {
 public:
  struct Finding {
    std::string message;
    bool is_error = false;  // it is probably a misspelling of a key that protects data or access
  };

  void add(const std::string& prefix, const ConfigKey& key);
  // `given` is the whole configuration.
  Finding judge(const std::string& unknown, const Properties& given) const;

 private:
  struct Entry {
    std::string name;
    bool protects = false;
  };

  std::vector<Entry> entries_;
};

}  // namespace highwater::connect
