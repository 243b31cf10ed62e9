#include "common/machines/access/decision_cache.h"

#include <functional>

namespace highwater::access {

Decision DecisionCache::decide(const metadata::AclIndex& acls, const Subject& subject, const Action& action) {
  if (subject.principal.size() + subject.host.size() + action.name.size() > key_bytes_max)
    return access::decide(policy_, acls, subject, action);
  if (!acls.is_same_as(acls_)) {
    acls_ = acls;
    ++generation_;
  }
  auto hash = static_cast<std::size_t>(action.resource) * 16 + static_cast<std::size_t>(action.operation);
  for (const std::string_view part : {subject.principal, subject.host, action.name})
    hash = hash * 31 + std::hash<std::string_view>()(part);
  const Uuid groups = subject.groups_digest();
  auto& slot = slots_[(hash + groups.bytes.front()) % slots];
  const bool hit = slot.generation == generation_ && slot.operation == action.operation &&
                   slot.resource == action.resource && slot.name == action.name &&
                   slot.principal == subject.principal && slot.host == subject.host && slot.groups == groups;
  if (!hit)
    slot = Slot{generation_,
                std::string(subject.principal),
                std::string(subject.host),
                std::string(action.name),
                groups,
                action.operation,
                action.resource,
                access::decide(policy_, acls, subject, action)};
  return slot.decision;
}

}  // namespace highwater::access
