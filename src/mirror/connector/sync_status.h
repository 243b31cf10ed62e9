// How the copying of groups, schemas or ACLs stands.
#pragma once

#include <cstddef>
#include <map>
#include <string>

namespace highwater::connect::offset_mirror {

struct SyncStatus {
  std::size_t copied = 0;
  std::map<std::string, std::string> skipped;  // with the reasons
  std::string error;                           // of the last attempt
};

}  // namespace highwater::connect::offset_mirror
