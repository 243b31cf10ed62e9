#include "broker/machines/controller/alter_acls.h"

#include <fmt/format.h>

#include <optional>
#include <set>
#include <utility>

#include "broker/machines/controller/random_id.h"
#include "common/machines/access/acl_decision.h"
#include "common/machines/access/acl_filter.h"
#include "common/machines/metadata/features.h"
#include "common/protocol/api/acl_names.h"

namespace highwater::controller {
namespace {

// Each filter lists its matches in full, so a short request can repeat one long ACL many times.
constexpr std::size_t listed_acl_bytes_max = std::size_t{32} << 20;

template <class Code>
bool is_between(std::int8_t code, Code first, Code last) {
  return code >= std::to_underlying(first) && code <= std::to_underlying(last);
}

// Empty if the ACL is valid.
std::string acl_problem(const metadata::AclImage& acl) {
  using namespace api;
  using acl_names::name_of;
  if (AclResource{acl.resource_type} == AclResource::cluster && acl.resource_name != access::cluster_name)
    return fmt::format("The only valid name for the CLUSTER resource is {}", access::cluster_name);
  if (acl.resource_name.empty()) return "Invalid empty resource name";
  if (!is_between(acl.resource_type, AclResource::topic, AclResource::user))
    return fmt::format("Invalid resourceType {}", name_of(acl_names::resources, acl.resource_type));
  if (!is_between(acl.pattern_type, AclPattern::literal, AclPattern::prefixed))
    return fmt::format("Invalid patternType {}", name_of(acl_names::patterns, acl.pattern_type));
  if (!is_between(acl.operation, AclOperation::all, AclOperation::two_phase_commit))
    return fmt::format("Invalid operation {}", name_of(acl_names::operations, acl.operation));
  if (!is_between(acl.permission_type, AclPermission::deny, AclPermission::allow))
    return fmt::format("Invalid permissionType {}", name_of(acl_names::permissions, acl.permission_type));
  if (!acl.principal.contains(':'))
    return fmt::format("Could not parse principal from `{:.256}`: write it as type:name, such as User:alice",
                       acl.principal);
  return {};
}

std::optional<Refusal> check_host(std::string_view host, std::int16_t metadata_version) {
  if (host.empty()) return Refusal{api::ErrorCode::invalid_request, "Host pattern cannot be null or empty"};
  if (!host.contains('/')) return std::nullopt;
  if (!metadata::has_cidr_acls(metadata_version))
    return Refusal{api::ErrorCode::unsupported_version,
                   "CIDR-based ACL host patterns require metadata version 4.4-IV1 or higher."};
  if (metadata::AddressRange::parse(host)) return std::nullopt;
  return Refusal{api::ErrorCode::invalid_request,
                 fmt::format("Invalid CIDR notation '{:.256}': write an IPv4 range as 10.0.0.0/8, and an IPv6 range, "
                             "which cannot be IPv4-mapped, as 2001:db8::/32",
                             host)};
}

// The record and the DeleteAcls response name the fields alike.
template <class Message>
void copy_acl(const metadata::AclImage& acl, Message& message) {
  message.resource_type = acl.resource_type;
  message.resource_name = acl.resource_name;
  message.pattern_type = acl.pattern_type;
  message.principal = acl.principal;
  message.host = acl.host;
  message.operation = acl.operation;
  message.permission_type = acl.permission_type;
}

}  // namespace

Decision<messages::CreateAclsResponse> create_acls(const metadata::MetadataImage& image,
                                                   const messages::CreateAclsRequest& request, Random& random) {
  using messages::CreateAclsResponse;
  Decision<CreateAclsResponse> decision;
  metadata::AclIndex created;
  for (const auto& creation : request.creations) {
    const metadata::AclImage acl{creation.resource_type,   creation.resource_name.str(), creation.resource_pattern_type,
                                 creation.principal.str(), creation.host.str(),          creation.operation,
                                 creation.permission_type};
    auto& result = decision.answer.results.emplace_back();
    if (const std::string problem = acl_problem(acl); !problem.empty()) {
      result.error_code = api::wire_code(api::ErrorCode::invalid_request);
      result.error_message = problem;
      continue;
    }
    // An Apache controller cannot replay the removal of two equal ACLs.
    if (image.acl_index().contains(acl) || created.contains(acl)) continue;
    // Only for new ACLs, so that a script can repeat those that an earlier release has accepted.
    if (const auto why = check_host(acl.host, image.metadata_version())) {
      refuse(creation, *why, result);
      continue;
    }
    if (decision.records.size() == records_per_operation_max)
      return {{}, refused<CreateAclsResponse>(request, too_large_operation())};
    if (image.acls().size() + decision.records.size() >= acls_max)
      return {{},
              refused<CreateAclsResponse>(request, {api::ErrorCode::policy_violation,
                                                    fmt::format("A cluster holds at most {} ACLs.", acls_max)})};
    messages::AccessControlEntryRecord record;
    do {
      record.id = random_id(random);
    } while (image.acls().contains(record.id));
    copy_acl(acl, record);
    created.add(record.id, acl);
    decision.records.push_back({std::move(record), 0});
  }
  return decision;
}

Decision<messages::DeleteAclsResponse> delete_acls(const metadata::MetadataImage& image,
                                                   const messages::DeleteAclsRequest& request) {
  using Deletion = Decision<messages::DeleteAclsResponse>;
  const auto rejected = [&request](std::string message) {
    return Deletion{
        {}, refused<messages::DeleteAclsResponse>(request, {api::ErrorCode::invalid_request, std::move(message)})};
  };
  Deletion decision;
  std::set<Uuid> ids;
  std::size_t examined = 0;
  std::size_t listed = 0;
  std::size_t listed_bytes = 0;
  for (const auto& requested : request.filters) {
    const access::AclFilter filter = access::filter_of(requested);
    auto& result = decision.answer.filter_results.emplace_back();
    result.error_message.reset();
    if (!filter.problem().empty()) {
      result.error_code = api::wire_code(api::ErrorCode::invalid_request);
      result.error_message = filter.problem();
      continue;
    }
    for (access::AclCandidates candidates(image.acl_index(), filter); const auto* entry = candidates.next();) {
      if (++examined > examined_acls_max || listed == listed_acls_max || listed_bytes > listed_acl_bytes_max)
        return rejected("The filters match too many ACLs: send fewer or narrower filters.");
      if (!filter.matches(*entry->second)) continue;
      ids.insert(entry->first.id);
      if (ids.size() > records_per_operation_max)
        return rejected(
            fmt::format("Cannot remove more than {} acls in a single delete operation.", records_per_operation_max));
      auto& match = result.matching_acls.emplace_back();
      match.error_message.reset();
      copy_acl(*entry->second, match);
      ++listed;
      listed_bytes += entry->first.resource_name.size() + entry->first.principal.size() + entry->first.host.size();
    }
  }
  for (const Uuid& id : ids) {
    messages::RemoveAccessControlEntryRecord record;
    record.id = id;
    decision.records.push_back({std::move(record), 0});
  }
  return decision;
}

}  // namespace highwater::controller
