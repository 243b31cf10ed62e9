// What worked with Apache Kafka and stops working with Highwater, for `highwater init` and a node's start. Each
// text is one or more sentences, and names the remedy.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/machines/configs/topic_settings.h"

namespace highwater::node {

// For JMX and Java agents. `java_options` are those of a JVM's command line or of KAFKA_OPTS.
std::vector<std::string> jvm_warnings(std::string_view java_options, const configs::ConfigMap& values);
// The options that Kafka's scripts would give a JVM in this process's environment.
std::string java_options_of_environment();

// If the key names metric reporters, other than Kafka's own for JMX.
std::optional<std::string> reporter_warning(std::string_view key, std::string_view value);

// If the cluster may run a release before 4.0, and so serve clients that Highwater refuses.
std::optional<std::string> old_clients_warning(std::int16_t metadata_version);

}  // namespace highwater::node
