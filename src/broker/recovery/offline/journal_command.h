// `highwater journal replay`: completes the segments of a stopped node, so that other programs can use them.
#pragma once

#include <string>
#include <vector>

#include "broker/engine/log/dirs/journal_replay.h"
#include "broker/node/exit_status.h"
#include "common/foundation/base/result.h"
#include "common/io/reactor.h"
#include "common/io/task.h"

namespace highwater::node {

// Exactly one of the two is given.
struct JournalReplayArguments {
  std::string config;
  std::vector<std::string> directories;
};

ExitStatus run_journal_replay(const JournalReplayArguments& arguments);

// Replays the journal of one of the locked `all_roots`. Prints what it did and each loss, and nothing if there is no
// journal.
io::Task<Result<engine::ReplayReport>> replay_and_print(io::Reactor& reactor, std::string root, engine::OnLoss on_loss,
                                                        std::vector<std::string> all_roots);

}  // namespace highwater::node
