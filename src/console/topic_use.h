// The map of use for one topic, from the cluster and from the services that the console has URLs of.
#pragma once

#include <string>
#include <vector>

#include "console/api.h"
#include "console/upstream.h"

namespace highwater::console {

// As UseMap::to_json(), and in "neighbours" the other topics that those writers read and those readers write.
Reply get_topic_uses(const std::vector<Upstream>& upstreams, Call& call);

// Before a topic's records are deleted: asks for a confirmation unless the topic is known to be unused. With
// if_unused=true in the query, no confirmation counts. `right` is what the change needs, and `loss` what it would do.
Outcome<void> require_unused_or_confirmed(const std::vector<Upstream>& upstreams, const Call& call,
                                          const std::string& topic, api::AclOperation right, std::string_view loss);

}  // namespace highwater::console
