#include "broker/recovery/backup/restored_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/dirs/replica_list.h"
#include "broker/engine/log/dirs/restored_note.h"
#include "broker/engine/log/dirs/suspect_files.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "broker/engine/quorum/metadata_log/meta_properties.h"
#include "broker/engine/quorum/metadata_log/metadata_loss.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/internal_topics.h"

namespace highwater::node::backup {

namespace {

RestoredNode describe_node(const engine::SoundMetadata& metadata, const configs::BrokerSettings& settings) {
  RestoredNode node{.is_controller = settings.is_controller};
  const auto is_other = [&settings](const raft::Voter& voter) { return voter.key.id != settings.node_id; };
  node.has_other_voters = settings.quorum.voters.size() > 1 || settings.quorum.bootstrap_servers.size() > 1 ||
                          (metadata.voters.has_value() && std::ranges::any_of(metadata.voters->voters, is_other));
  const std::size_t own = metadata.image->find_broker(settings.node_id) != nullptr ? 1 : 0;
  node.has_other_brokers = metadata.image->brokers().size() > own;
  return node;
}

io::Task<Result<void>> forbid_votes(io::Reactor& reactor, engine::MetadataLoss::Options options, Epoch epoch) {
  engine::VoterCheckpoint checkpoint(reactor, options.parent_directory);
  (void)co_await checkpoint.load(options.cluster_id, options.directory_id);  // there is none yet
  checkpoint.state() = {{epoch, no_node, std::nullopt}, raft::unknown_log_end, true, true};
  const auto saved = co_await checkpoint.save();
  co_return io::with_path(checkpoint.path(), saved);
}

io::Task<Result<RestorePlan>> prepare_metadata(io::Host& host, engine::MetadataLoss::Options options,
                                               const configs::BrokerSettings& settings,
                                               const RestoreArguments& arguments) {
  using Metadata = RestorePlan::Metadata;
  engine::MetadataLoss loss(host.reactor(), options);
  HW_CO_TRY(co_await loss.examine());
  RestoredNode node = describe_node(loss.best(), settings);
  node.is_whole_cluster = arguments.is_whole_cluster;
  RestorePlan plan = plan_restore(node);
  // A loss that the node had is left for its start to report.
  const bool is_usable = loss.best().end.offset >= loss.former_end() && loss.best().image->metadata_version() != 0;
  if (plan.metadata == Metadata::raise_numbers && !is_usable) plan.metadata = Metadata::keep;
  if (arguments.is_dry_run) co_return plan;
  if (plan.metadata == Metadata::raise_numbers) {
    HW_CO_ASSIGN(const auto accepted, co_await loss.accept_older_copy());
    HW_CO_TRY(host.remove_tree(accepted.kept_in));
  } else if (plan.metadata != Metadata::keep) {
    HW_CO_TRY(host.remove_tree(engine::join_path(options.parent_directory, metadata_folder_name)));
  }
  if (plan.metadata == Metadata::fetch_before_voting)
    HW_CO_TRY(co_await forbid_votes(host.reactor(), options, loss.best().former_epoch));
  co_return plan;
}

// The running cluster's groups may have committed offsets that came after the backup, and would skip new records below
// them. Nothing shows how many those were, so `accept-loss` skips as many as `tiered restore` does.
Result<std::string> unknown_end_line(io::Host& host, const std::string& folder) {
  constexpr Offset skipped_offsets = 1'000'000'000;
  HW_ASSIGN(const auto entries, host.list(folder));
  Offset last_base = 0;
  for (const io::DirectoryEntry& entry : entries.value_or(std::vector<io::DirectoryEntry>{}))
    if (const auto name = engine::parse_offset_file_name(entry.name)) last_base = std::max(last_base, name->offset);
  return engine::next_offset_line(std::min(last_base, INT64_MAX / 2) + skipped_offsets) + "\n";
}

// Broker epoch 0 makes the directory an older copy (docs/dev/formats/log-directory.md), so that a replica which was
// assigned to it after the backup counts as lost and not as new.
Result<void> mark_as_older(io::Host& host, const std::string& directory, const Manifest& manifest) {
  const std::string list_path = engine::join_path(directory, engine::replica_list_name);
  HW_ASSIGN(const auto text, host.read_file(list_path));
  engine::ReplicaList list = engine::parse_replica_list(text.value_or(""));
  list.broker_epoch = 0;
  HW_TRY(host.write_file(list_path, engine::replica_list_text(list)));
  HW_TRY(host.write_file(engine::join_path(directory, engine::clean_shutdown_name), engine::clean_shutdown_text(0)));
  const std::string reason = fmt::format("it was restored from {}\n", describe(manifest));
  HW_ASSIGN(const auto entries, host.list(directory));
  for (const io::DirectoryEntry& entry : entries.value_or(std::vector<io::DirectoryEntry>{})) {
    if (!entry.is_directory || entry.name == metadata_folder_name) continue;
    const std::string folder = engine::join_path(directory, entry.name);
    HW_ASSIGN(const std::string end, entry.name.starts_with("__") ? std::string() : unknown_end_line(host, folder));
    HW_TRY(host.write_file(engine::join_path(folder, engine::suspect_marker_name), reason + end));
  }
  return {};
}

// The bucket may have later records. Also those of a topic that became tiered after the backup.
Result<void> write_resume_notes(io::Host& host, const std::string& directory) {
  HW_TRY(host.write_file(engine::join_path(directory, engine::restored_note_name), ""));
  const std::string path = engine::join_path(directory, engine::replica_list_name);
  HW_ASSIGN(const auto text, host.read_file(path));
  if (!text.has_value()) return {};  // a backup lists all its logs
  engine::DirectoryManifest manifest = engine::parse_directory_manifest(*text);
  for (const auto& [name, topic_id] : manifest.replicas.topic_ids)
    if (!topic_id.is_zero() && !api::is_internal_topic(name.first))
      manifest.replicas.resume_notes[{topic_id, name.second}].is_metadata_restored = true;
  return host.write_file(path, engine::directory_manifest_text(manifest.replicas, {}, {}, manifest.damaged));
}

}  // namespace

Result<RestorePlan> prepare_restored(io::Host& host, const std::vector<std::string>& directories,
                                     const Manifest& manifest, const configs::BrokerSettings& settings,
                                     const RestoreArguments& arguments) {
  const std::string& root = directories[manifest.layout.metadata_dir];
  HW_ASSIGN(const auto text, host.read_file(engine::join_path(root, meta_properties_name)));
  HW_ASSIGN(const engine::MetaProperties properties, engine::parse_meta_properties(text.value_or("")));
  const engine::MetadataLoss::Options options{root, properties.cluster_id.value_or(""),
                                              properties.directory_id.value_or(Uuid{}),
                                              settings.quorum.voters.size() > 1, std::nullopt};
  HW_ASSIGN(const RestorePlan plan, host.wait(prepare_metadata(host, options, settings, arguments)));
  if (arguments.is_dry_run || !settings.is_broker) return plan;
  for (std::size_t i = 0; i < manifest.layout.log_dirs; ++i) {
    if (plan.are_logs_suspect) {
      HW_TRY(mark_as_older(host, directories[i], manifest));
    } else if (arguments.owns_remote_storage) {
      HW_TRY(write_resume_notes(host, directories[i]));
    }
  }
  return plan;
}

}  // namespace highwater::node::backup
