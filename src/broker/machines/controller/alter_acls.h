// CreateAcls and DeleteAcls. The records of one request are one atomic batch. Kafka: AclControlManager, AclApis.
#pragma once

#include <cstddef>

#include "broker/machines/controller/controller.h"
#include "common/protocol/messages/create_acls_request.h"
#include "common/protocol/messages/create_acls_response.h"
#include "common/protocol/messages/delete_acls_request.h"
#include "common/protocol/messages/delete_acls_response.h"

namespace highwater::controller {

inline constexpr std::size_t acls_max = 1'000'000;
// What the filters of one DeleteAcls request may examine and list in total. Filters may overlap.
inline constexpr std::size_t examined_acls_max = 20 * acls_max;
inline constexpr std::size_t listed_acls_max = 100'000;

Decision<messages::CreateAclsResponse> create_acls(const metadata::MetadataImage& image,
                                                   const messages::CreateAclsRequest& request, Random& random);
Decision<messages::DeleteAclsResponse> delete_acls(const metadata::MetadataImage& image,
                                                   const messages::DeleteAclsRequest& request);

}  // namespace highwater::controller
