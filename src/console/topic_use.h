// The map of use for one topic, from the cluster and from the services that the console has URLs of.
#pragma once

#include <string>
#include <vector>

#include "console/api.h"
#include "console/upstream.h"

namespace highwater::console {

// As UseMap::to_json(), and in "neighbours" the other topics that those writers read and those readers write.
Reply get_topic_uses(const std::vector<Upstream>& upstreams, Call& call);

// Before a topic or its records are deleted. With if_unused=true in the query, it is a 409 unless the topic is known to
// be unused. Scripts that predate the parameter delete without a check. A recent write alone does not keep a topic: the
// returned reply then has a "warning".
Reply require_unused(const std::vector<Upstream>& upstreams, const Call& call, const std::string& topic);

}  // namespace highwater::console
