// Compares a configuration with the system that it names, through ConnectorClass::check_server. It blocks for some
// seconds if that system does not answer.
#pragma once

#include "connect/runtime/tasks/task_runner.h"

namespace highwater::connect {

// Adds the findings to `parsed`, if that is valid. A connector that has offsets must be able to restart and to change
// other settings, so it gets an error only for a key that changes from its stored configuration, and else a warning.
void check_server(const TaskEnvironment& environment, const Properties& given, ConnectorConfig& parsed);

// Refuses a name that no URL can have. A stored connector keeps its name.
void check_new_name(const TaskEnvironment& environment, ConnectorConfig& parsed);

// As in capture_advice.h, with regard to the other stored connectors.
std::string deletion_note(const TaskEnvironment& environment, const std::string& name, const Properties& config);

}  // namespace highwater::connect
