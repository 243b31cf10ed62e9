// What a service must know to check a user's rights for a call that it makes with its own credentials. Every registry
// over HTTP is also a SubjectIndex. Thread-safe; calls block, and nothing is cached.
#pragma once

#include <highwater/serde/error.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::serde {

class SubjectIndex {
 public:
  virtual ~SubjectIndex() = default;

  // Both include soft-deleted subjects. `subject` selects a context.
  virtual Result<std::vector<std::string>> subjects_of_id(std::int32_t id, std::string_view subject) = 0;
  virtual Result<std::vector<std::string>> subjects_of_guid(std::string_view guid) = 0;
  // The subject on which a call with this one acts, without the prefix of the default context.
  virtual Result<std::string> resolve_alias(std::string_view subject) = 0;
};

}  // namespace highwater::serde
