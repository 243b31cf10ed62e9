// Which ACLs the copies of topics get. Pure.
#pragma once

#include <highwater/admin.h>

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "mirror/mirror_maker/connectors/policy.h"

namespace highwater::connect::mirror_maker {

// As Apache's MirrorSourceConnector: the literal ACLs of topics, without the right to write. It adds the denials that
// limit them, so that nobody may do to a copy what is denied on its original. An ACL may occur twice.
// `topics` are the originals on which a right on * is limited, each by its name: a prefix would also cover the target's
// own topics.
std::vector<kafka::Acl> translate_acls(std::vector<kafka::Acl> originals, const ReplicationPolicy& policy,
                                       const std::function<bool(const std::string& topic)>& is_copied,
                                       const std::set<std::string>& topics);

}  // namespace highwater::connect::mirror_maker
