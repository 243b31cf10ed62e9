// What the commands that change the log directories of a stopped node share.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/node/directory_locks.h"
#include "broker/node/exit_status.h"
#include "common/foundation/base/result.h"
#include "common/io/linux/linux_reactor.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::node {

// Prints the sentence to standard error.
ExitStatus refuse_with(std::string_view sentence);

// Runs the task, and prints its failure.
ExitStatus run_to_end(io::LinuxReactor& reactor, io::Task<Result<void>> task);

// The same for the task that `command` makes on a new reactor.
template <class Command>
ExitStatus run_offline(Command command) {
  auto reactor = io::make_linux_reactor({});
  if (!reactor) return refuse_with(reactor.error().text);
  return run_to_end(**reactor, command(**reactor));
}

// Fails unless this process has the user of the broker that last ran on the `roots`, which could not write to the files
// of another one. Call it before anything is written, also a lock.
Result<void> check_broker_user(const std::vector<std::string>& roots);

// Returns those of the `roots` that exist. Fails while a broker has one of them.
io::Task<Result<std::vector<std::string>>> lock_log_directories(io::FileSystem& files, DirectoryLocks& locks,
                                                                std::vector<std::string> roots);

}  // namespace highwater::node
