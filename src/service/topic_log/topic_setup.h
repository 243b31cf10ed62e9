// Creates and verifies the topic of a TopicLog.
#pragma once

#include <optional>
#include <string>

#include "service/topic_log/topic_log.h"

namespace highwater::services {

// Why the topic could lose or reorder state; nothing if it is suitable.
std::optional<std::string> check_log_topic(const TopicLogOptions& options, const kafka::TopicFacts& topic,
                                           const kafka::Settings& settings);

// Succeeds if the topic exists already.
kafka::Result<void> create_log_topic(kafka::Admin& admin, const TopicLogOptions& options, const Logger& log);

}  // namespace highwater::services
