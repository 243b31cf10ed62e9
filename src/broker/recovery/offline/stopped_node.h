// What the commands that change the log directories of a stopped node share.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/node/directory_locks.h"
#include "broker/node/exit_status.h"
#include "common/foundation/base/result.h"
#include "common/io/host.h"

namespace highwater::node {

// Prints the sentence to standard error.
ExitStatus refuse_with(std::string_view sentence, ExitStatus status = ExitStatus::error);

// Prints a failure.
ExitStatus exit_status_of(const Result<void>& done);
// Runs the command on this machine.
ExitStatus run_offline(const std::function<ExitStatus(io::Host&)>& command);

// Fails unless this process has the user of the broker that last ran on the `roots`, which could not write to the files
// of another one. Call it before anything is written, also a lock.
Result<void> check_broker_user(const std::vector<std::string>& roots);

// Returns those of the `roots` that exist. Fails while a broker has one of them.
io::Task<Result<std::vector<std::string>>> lock_log_directories(io::FileSystem& files, DirectoryLocks& locks,
                                                                std::vector<std::string> roots);

}  // namespace highwater::node
