// Remembers recent decisions, so that a repeated one costs a hash and a comparison however many ACLs there are. No
// decision survives a change of the ACLs. One per core; at most `slots` keys of `key_bytes_max` bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "common/foundation/base/counted_value.h"
#include "common/machines/access/acl_decision.h"

namespace highwater::access {

class DecisionCache {
 public:
  static constexpr std::size_t slots = 8192;
  static constexpr std::size_t key_bytes_max = 512;

  // `policy` outlives the cache.
  explicit DecisionCache(const Policy& policy) : policy_(policy), slots_(slots) {}

  Decision decide(const metadata::AclIndex& acls, const Subject& subject, const Action& action);

 private:
  struct Slot {
    std::uint64_t generation = 0;
    std::string principal;
    std::string host;
    std::string name;
    Uuid groups;
    api::AclOperation operation = api::AclOperation::unknown;
    api::AclResource resource = api::AclResource::any;
    Decision decision;

    std::size_t heap_bytes() const { return heap_bytes_of(principal, host, name); }
  };

  const Policy& policy_;
  metadata::AclIndex acls_;  // of the current generation
  std::uint64_t generation_ = 1;
  std::vector<CountedValue<StateKind::connections, Slot>> slots_;
};

}  // namespace highwater::access
