#include "broker/recovery/offline/accept_metadata_loss.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ctime>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/engine/quorum/metadata_log/metadata_loss.h"
#include "broker/node/directory_locks.h"
#include "common/foundation/base/print.h"

namespace highwater::node {
namespace {

using Finding = engine::MetadataLoss::Finding;

void print_sound_part(const engine::SoundMetadata& prefix) {
  if (prefix.damage.has_value()) print_to(stdout, "{}\n", *prefix.damage);
  if (prefix.end.offset == 0) return print_to(stdout, "{} has no intact records\n", prefix.directory);
  const std::time_t seconds = prefix.image->timestamp_ms() / 1'000;
  print_to(stdout, "{} is intact up to offset {} in epoch {}, written at {:%F %T} UTC\n", prefix.directory,
           prefix.end.offset - 1, prefix.end.epoch, fmt::gmtime(seconds));
}

void print_loss(const engine::SoundMetadata& prefix, Offset former_end) {
  if (former_end <= prefix.end.offset)
    return print_to(stdout, "This node has no evidence that the metadata log had records after its intact part\n");
  print_to(stdout, "Offsets {} to {} are lost\n", prefix.end.offset, former_end - 1);
  if (!prefix.later_records.empty())
    print_to(stdout, "These records after the damage are still readable, but are lost too:\n");
  for (const auto& [type, count] : prefix.later_records) print_to(stdout, "  {} {}\n", count, type);
  if (prefix.later_topics.empty()) return;
  const bool is_cut = prefix.later_topics.size() == engine::SoundMetadata::later_topics_max;
  print_to(stdout, "The lost records created {}these topics, whose directories the brokers will rename to -stray: {}\n",
           is_cut ? "at least " : "", fmt::join(prefix.later_topics, ", "));
}

}  // namespace

io::Task<Result<void>> accept_metadata_loss(io::Reactor& reactor, const configs::BrokerSettings& settings,
                                            const AcceptLossArguments& arguments) {
  const std::string& root = settings.metadata_log_dir;
  if (!settings.is_controller && !arguments.is_dry_run)
    co_return failure(
        "This node is not a controller, and fetches the metadata log by itself. Run this on a controller");
  std::vector<std::string> paths(1, root);
  const auto directories = co_await engine::read_log_directories(reactor.files(), std::move(paths));
  const auto identity = engine::check_identity(directories, settings.node_id);
  if (!identity.has_value()) co_return std::unexpected(identity.error());
  DirectoryLocks locks;
  const auto use = arguments.is_dry_run ? DirectoryLocks::Use::read : DirectoryLocks::Use::write;
  const auto locked = co_await locks.take(reactor.files(), root, use);
  if (!locked.has_value() && locked.error() == io::IoError::locked)
    co_return failure(fmt::format("{} is in use; stop the node first", root));
  if (!locked.has_value()) co_return failure(DirectoryLocks::refusal(root, locked.error()));

  engine::MetadataLoss loss(reactor,
                            {root, identity->cluster_id, directories.front().properties.directory_id.value_or(Uuid{}),
                             settings.quorum.voters.size() > 1, arguments.other_copy});
  const auto finding = co_await loss.examine();
  if (!finding.has_value()) co_return std::unexpected(finding.error());
  print_sound_part(loss.best());
  if (*finding == Finding::lost) print_loss(loss.best(), loss.former_end());
  if (arguments.is_dry_run || *finding == Finding::sound) {
    print_to(stdout, "{}: {}nothing was changed\n", metadata_partition_name,
             *finding == Finding::sound ? "no loss was found; " : "");
    co_return Result<void>{};
  }
  if (*finding == Finding::repairable)
    co_return failure(
        "Another controller may have an intact log; nothing was changed. Start all controllers, and accept the loss "
        "only if none is elected");
  const auto accepted = co_await loss.accept();
  if (!accepted.has_value()) co_return std::unexpected(accepted.error());
  print_to(stdout, "{}: the loss is accepted; the log continues at offset {}, and its former files are in {}\n",
           metadata_partition_name, accepted->next_offset, accepted->kept_in);
  co_return Result<void>{};
}

}  // namespace highwater::node
