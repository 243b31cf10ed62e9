// What a topic may be called. Kafka: org.apache.kafka.common.internals.Topic.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace highwater::api {

inline constexpr std::size_t topic_name_length_max = 249;

// Empty when the name may be used, else Kafka's sentence.
std::string topic_name_problem(std::string_view name);

}  // namespace highwater::api
