// kafka-run-class: scripts use it to start Apache Kafka's tools by their Java class.
#pragma once

#include <span>
#include <string>

namespace highwater::tools {

// Runs the tool of that class, or says that there is none. Returns the exit status.
int run_class(std::span<const std::string> arguments);

}  // namespace highwater::tools
