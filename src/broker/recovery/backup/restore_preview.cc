#include "broker/recovery/backup/restore_preview.h"

#include <fmt/format.h>

#include <optional>
#include <utility>
#include <vector>

#include "broker/recovery/backup/folder_copy.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/linux_reactor.h"

namespace highwater::node::backup {

namespace {

constexpr Duration preview_time_max = Duration::from_seconds(86'400);

io::Task<void> print_plans(LogPlanner& planner, std::vector<FolderCopy> folders, std::optional<Result<void>>& outcome) {
  Result<void> done;
  for (std::size_t i = 0; i < folders.size() && done.has_value(); ++i) {
    const Offset end = folders[i].copy.known_end;
    done = co_await planner.print(folders[i].folder, std::move(folders[i].copy), end);
  }
  outcome = std::move(done);
}

}  // namespace

Result<void> preview_restore(const StoredBackup& stored, const configs::BrokerSettings& settings,
                             StoreOpener open_store) {
  HW_ASSIGN(std::vector<FolderCopy> folders, describe_folders(stored));
  HW_ASSIGN(const auto reactor, io::make_linux_reactor({}));
  LogPlanner planner(*reactor, settings.text, open_store);
  std::optional<Result<void>> outcome;
  io::TaskGroup tasks(reactor->ready());
  tasks.spawn(print_plans(planner, std::move(folders), outcome));
  reactor->run_until([&outcome] { return outcome.has_value(); }, preview_time_max);
  if (!outcome.has_value()) return failure("reading the bucket took longer than a day");
  HW_TRY(*outcome);
  fmt::print(
      "This was a dry run of {}; nothing was changed. Other replicas may have later records; all others that came "
      "after "
      "the backup are lost.\n",
      describe(stored.manifest()));
  return {};
}

}  // namespace highwater::node::backup
