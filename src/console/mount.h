// Where the pages and the API of one cluster are in the console, and whether they may change anything.
#pragma once

#include <string>

namespace highwater::console {

struct Mount {
  std::string name;
  std::string base;  // highwater.console.base.path: empty, or such as /kafka
  std::string path;  // the base for the first cluster, otherwise BASE/clusters/NAME
  bool is_read_only = false;

  bool is_first() const { return path == base; }
  std::string api_path() const { return path + "/api"; }
};

}  // namespace highwater::console
