// The topics that Kafka Streams creates for an application, which the tools delete along with its offsets.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/admin/streams_groups.h"

namespace highwater::tools {

// By the application's prefix and the suffixes that Kafka Streams uses.
bool is_named_as_internal(std::string_view topic, std::string_view application);

// The repartition and changelog topics that are no input of the application, sorted.
std::vector<std::string> topology_internal_topics(const client::admin::StreamsGroupDescription& group);

}  // namespace highwater::tools
