// The three topics of a distributed worker, as its file describes them.
#pragma once

#include "service/host/settings.h"
#include "service/topic_log/topic_log.h"

namespace highwater::connect {

// The options have neither a client nor a runtime yet.
struct InternalTopics {
  services::TopicLogOptions config, offset, status;
};

// Errors are recorded in the settings.
InternalTopics read_internal_topics(services::Settings& settings);

}  // namespace highwater::connect
