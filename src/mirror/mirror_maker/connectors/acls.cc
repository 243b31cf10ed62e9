#include "mirror/mirror_maker/connectors/acls.h"

#include <string_view>
#include <utility>

namespace highwater::connect::mirror_maker {
namespace {

using kafka::Acl;

// Kafka's authorizers let a permission imply another one, but not a denial.
Acl::Operation implied_operation(Acl::Operation allowed) {
  using enum Acl::Operation;
  if (allowed == read || allowed == remove || allowed == alter) return describe;
  return allowed == alter_configs ? describe_configs : allowed;
}

// Appends what a wide denial takes from a permission on one topic, and no more: the mirror must be able to write.
void add_denials_within(const Acl& allowed, const Acl& denied, const std::string& topic, std::vector<Acl>& acls) {
  constexpr std::string_view everyone = "User:*";
  if (denied.principal != allowed.principal && denied.principal != everyone && allowed.principal != everyone) return;
  if (denied.pattern == Acl::Pattern::prefixed && !topic.starts_with(denied.name)) return;
  Acl denial = allowed;
  denial.name = topic;
  denial.permission = Acl::Permission::deny;
  denial.host = denied.host;
  if (allowed.principal == everyone) denial.principal = denied.principal;
  for (const Acl::Operation operation : {allowed.operation, implied_operation(allowed.operation)}) {
    denial.operation = operation;
    if (denied.operation == Acl::Operation::all || denied.operation == operation) acls.push_back(denial);
  }
}

}  // namespace

std::vector<Acl> translate_acls(std::vector<Acl> originals, const ReplicationPolicy& policy,
                                const std::function<bool(const std::string& topic)>& is_copied,
                                const std::set<std::string>& topics) {
  std::erase_if(originals, [](const Acl& acl) { return acl.resource != Acl::Resource::topic; });
  std::vector<Acl> wide_denials, copies;
  for (const Acl& acl : originals)
    if (acl.permission == Acl::Permission::deny && (acl.pattern == Acl::Pattern::prefixed || acl.name == "*"))
      wide_denials.push_back(acl);
  for (Acl& acl : originals) {
    const bool allows = acl.permission == Acl::Permission::allow;
    // Only the mirror writes to a copy.
    if (acl.pattern != Acl::Pattern::literal || !is_copied(acl.name) ||
        (allows && acl.operation == Acl::Operation::write))
      continue;
    if (allows && acl.operation == Acl::Operation::all) acl.operation = Acl::Operation::read;
    if (allows && acl.name != "*") {
      for (const Acl& denied : wide_denials) add_denials_within(acl, denied, acl.name, copies);
    } else if (allows && policy.keeps_names()) {  // behind an alias, the wildcard matches no topic
      // A denial on * is itself copied.
      for (const Acl& denied : wide_denials)
        if (denied.pattern == Acl::Pattern::prefixed)
          for (const std::string& topic : topics) add_denials_within(acl, denied, topic, copies);
    }
    copies.push_back(std::move(acl));
  }
  for (Acl& acl : copies) acl.name = policy.copy_of(acl.name);
  return copies;
}

}  // namespace highwater::connect::mirror_maker
