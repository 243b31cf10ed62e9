// The dead-letter topic of the share group: its creation, and reading it at the end of a run.
#pragma once

#include <optional>
#include <string>

#include "workloads/admin_client.h"

namespace highwater::sim {

inline constexpr const char* dead_letter_topic = "dlq.queue";

// After some seconds, so that the first dead letters have to wait for it.
io::Task<void> create_dead_letter_topic(AdminClient& client);
// Passes every dead letter to the histories. Returns why it could not read them all.
io::Task<std::optional<std::string>> read_dead_letters(AdminClient& client);

}  // namespace highwater::sim
