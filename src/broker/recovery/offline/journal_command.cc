#include "broker/recovery/offline/journal_command.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <set>
#include <utility>

#include "broker/engine/log/dirs/folder_evidence.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/node/config/load.h"
#include "broker/node/directory_locks.h"
#include "broker/recovery/offline/stopped_node.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/print.h"
#include "common/foundation/base/try.h"

namespace highwater::node {
namespace {

// "There is no journal" would be a wrong answer for a mistyped path.
io::Task<Result<void>> check_formatted(io::FileSystem& files, std::vector<std::string> roots) {
  for (const std::string& root : roots) {
    const auto opened = co_await files.open(engine::join_path(root, "meta.properties"), io::OpenMode::read);
    if (!opened.has_value())
      co_return failure(
          fmt::format("{} is not a log directory (meta.properties: {})", root, io::io_error_text(opened.error())));
  }
  co_return Result<void>{};
}

// A folder that is then copied elsewhere cannot show otherwise that it lacks nothing. After a clean stop it can.
io::Task<io::IoStatus> note_replay(io::FileSystem& files, std::string root, std::vector<engine::JournalLoss> losses) {
  const bool is_clean = co_await engine::has_clean_marker(files, root);
  std::vector<std::string> roots(1, root);
  const auto directories = co_await engine::read_log_directories(files, std::move(roots));
  const std::optional<Uuid> id = directories.front().properties.directory_id;
  if (is_clean || !id.has_value()) co_return io::IoStatus{};
  const auto entries = co_await files.list(root);
  if (!entries.has_value()) co_return std::unexpected(entries.error());
  std::set<std::string> incomplete;
  for (const engine::JournalLoss& loss : losses) incomplete.insert(loss.folder);
  std::vector<io::NewFile> notes;
  for (const io::DirectoryEntry& entry : *entries) {
    const auto name = engine::parse_partition_directory(entry.name);
    const std::string folder = engine::join_path(root, entry.name);
    if (entry.is_directory && name.has_value() && name->topic != "__cluster_metadata" && !incomplete.contains(folder))
      notes.push_back(engine::replay_note(folder, *id));
  }
  if (notes.empty()) co_return io::IoStatus{};
  co_return co_await files.replace_files(std::move(notes));
}

io::Task<Result<void>> replay_all(io::Reactor& reactor, JournalReplayArguments arguments,
                                  std::vector<std::string> roots) {
  HW_CO_TRY(co_await check_formatted(reactor.files(), arguments.directories));
  DirectoryLocks locks;
  const auto existing = co_await lock_log_directories(reactor.files(), locks, roots);
  if (!existing.has_value()) co_return std::unexpected(existing.error());
  if (existing->empty()) co_return failure(fmt::format("No log directory exists: {}", fmt::join(roots, ", ")));
  std::vector<std::string> problems;
  std::vector<std::string> damaged;
  for (const std::string& root : roots) {
    if (std::ranges::find(*existing, root) == existing->end()) {
      print_to(stdout, "{}: does not exist\n", root);
      continue;
    }
    const auto report = co_await replay_and_print(reactor, root, engine::OnLoss::keep_journal, *existing);
    if (!report.has_value()) {
      problems.push_back(report.error().text);
      continue;
    }
    if (!report->had_journal) print_to(stdout, "{}: there is no journal\n", root);
    if (!report->losses.empty()) damaged.push_back(root);
    const auto noted = co_await note_replay(reactor.files(), root, report->losses);
    if (!noted.has_value())
      print_to(stdout,
               "{}: the partition directories cannot be marked as replayed ({}); run `highwater journal replay` again "
               "before you move those directories\n",
               root, io::io_error_text(noted.error()));
  }
  if (!damaged.empty())
    problems.push_back(
        fmt::format("Acknowledged records may be lost, so the journal stays in {}. Start Highwater, which repairs "
                    "these logs from their other replicas, and stop it cleanly. To discard the records instead, run: "
                    "highwater accept-loss -c {} --all",
                    fmt::join(damaged, ", "), arguments.config.empty() ? "CONFIG" : arguments.config));
  std::fflush(stdout);
  if (!problems.empty()) co_return failure(fmt::format("{}", fmt::join(problems, "\n")));
  co_return Result<void>{};
}

}  // namespace

io::Task<Result<engine::ReplayReport>> replay_and_print(io::Reactor& reactor, std::string root, engine::OnLoss on_loss,
                                                        std::vector<std::string> all_roots) {
  const Logger logger(silent_log_sink(), "journal");
  auto report = co_await engine::replay_journal(reactor, logger, root, on_loss, std::move(all_roots));
  if (!report.has_value() || !report->had_journal) co_return report;
  const bool is_kept = on_loss == engine::OnLoss::keep_journal && !report->losses.empty();
  print_to(stdout, "{}: replayed {} bytes into {} log{}{}\n", root, report->bytes, report->logs,
           report->logs == 1 ? "" : "s", is_kept ? "" : ", and removed the journal");
  for (const engine::JournalLoss& loss : report->losses)
    print_to(stdout, "{} may lack records: {}\n", loss.folder, loss.reason);
  co_return report;
}

ExitStatus run_journal_replay(const JournalReplayArguments& arguments) {
  if (arguments.config.empty() == arguments.directories.empty())
    return refuse_with("highwater journal replay needs either -c server.properties or log directories");
  std::vector<std::string> roots = arguments.directories;
  if (roots.empty()) {
    const auto loaded = load_config({{}, arguments.config, {}});
    if (!loaded) return refuse_with(loaded.error().text);
    roots = loaded->settings.log_dirs;
  }
  if (const auto allowed = check_broker_user(roots); !allowed) return refuse_with(allowed.error().text);
  return run_offline(
      [&](io::Host& host) { return exit_status_of(host.wait(replay_all(host.reactor(), arguments, roots))); });
}

}  // namespace highwater::node
