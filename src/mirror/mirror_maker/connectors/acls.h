// Which ACLs the copies of topics get. Pure.
#pragma once

#include <highwater/admin.h>

#include <functional>
#include <string>
#include <vector>

#include "mirror/mirror_maker/connectors/policy.h"

namespace highwater::connect::mirror_maker {

// As Apache's MirrorSourceConnector: the literal ACLs of topics, without the right to write. It adds the denials that
// limit them, so that nobody may do to a copy what is denied on its original. An ACL may occur twice.
std::vector<kafka::Acl> translate_acls(std::vector<kafka::Acl> originals, const ReplicationPolicy& policy,
                                       const std::function<bool(const std::string& topic)>& is_copied);

}  // namespace highwater::connect::mirror_maker
