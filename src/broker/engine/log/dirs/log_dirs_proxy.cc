#include "broker/engine/log/dirs/log_dirs_proxy.h"

#include <map>

namespace highwater::engine {

io::Task<Result<void>> LogDirsProxy::raise_log_starts(std::vector<LogPosition> logs) {
  std::map<std::size_t, std::vector<LogPosition>> by_directory;
  for (LogPosition& log : logs) {
    const std::size_t number = log.directory;
    by_directory[number].push_back(std::move(log));
  }
  std::vector<io::Future<Result<void>>> calls;
  for (auto& [number, some] : by_directory) {
    auto write = [&target = directories_.checkpoints(number), own = std::move(some)](
                     Reply<Result<void>> reply) mutable { target.raise_log_starts(std::move(own), std::move(reply)); };
    calls.push_back(cores_.call<Result<void>>(self_, 0, std::move(write)));
  }
  Result<void> all;
  for (io::Future<Result<void>>& call : calls) {
    Result<void> one = co_await std::move(call);
    if (all.has_value()) all = std::move(one);
  }
  co_return all;
}

}  // namespace highwater::engine
