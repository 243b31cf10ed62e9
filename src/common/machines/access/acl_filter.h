// The filters of DescribeAcls and DeleteAcls. Kafka: AclBindingFilter.
#pragma once

#include <optional>
#include <string_view>

#include "common/machines/metadata/acl_index.h"
#include "common/protocol/api/acl.h"

namespace highwater::access {

// Borrows its strings. An absent string matches every value.
struct AclFilter {
  api::AclResource resource = api::AclResource::any;
  api::AclPattern pattern = api::AclPattern::any;
  api::AclOperation operation = api::AclOperation::any;
  api::AclPermission permission = api::AclPermission::any;
  std::optional<std::string_view> name;
  std::optional<std::string_view> principal;
  std::optional<std::string_view> host;

  // The message for INVALID_REQUEST if a code is unknown; otherwise empty.
  std::string_view problem() const;
  bool matches(const metadata::AclImage& acl) const;
};

// Both requests name the fields alike.
template <class Message>
AclFilter filter_of(const Message& message) {
  AclFilter filter{static_cast<api::AclResource>(message.resource_type_filter),
                   static_cast<api::AclPattern>(message.pattern_type_filter),
                   static_cast<api::AclOperation>(message.operation),
                   static_cast<api::AclPermission>(message.permission_type)};
  if (message.resource_name_filter) filter.name = message.resource_name_filter->view();
  if (message.principal_filter) filter.principal = message.principal_filter->view();
  if (message.host_filter) filter.host = message.host_filter->view();
  return filter;
}

// Walks the narrowest range of the index that holds all matches of a filter, grouped by resource pattern. The caller
// applies matches(), so that it can bound or pace the walk. The index and the filter's strings outlive this.
class AclCandidates {
 public:
  AclCandidates(const metadata::AclIndex& acls, const AclFilter& filter);

  // Null at the end.
  const metadata::AclIndex::Map::Entry* next();

 private:
  metadata::AclKey first_;  // its fields that are set bound the range
  metadata::AclIndex::Map::Iterator at_;
};

}  // namespace highwater::access
