// Which topic names are too alike: `a.b` and `a_b` would share a metric's name.
// Kafka: org.apache.kafka.common.internals.Topic.
#pragma once

#include <string>
#include <string_view>

namespace highwater::controller {

bool has_collision_characters(std::string_view name);
// Names that collide have the same one.
std::string collision_key(std::string_view name);

}  // namespace highwater::controller
