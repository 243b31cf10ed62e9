#include "faults/replay_cut.h"

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "broker/engine/log/journal/journal_format.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "faults/file_damage.h"

namespace highwater::sim {

namespace {

constexpr Duration look_interval = Duration::from_us(300);

struct ReplayWatch {
  io::sim::World* world;
  NodeHost* node;
  Duration lasts;
  Instant end;
  Random draws;
  std::vector<std::pair<io::sim::InodePtr, std::uint64_t>> segments;  // each with its generation after the first cut
};

bool has_journal(NodeHost& node) {
  for (const std::string& root : node.settings().log_dirs)
    if (node.machine().disk().list(engine::join_path(root, engine::journal_directory_name)).has_value()) return true;
  return false;
}

void note_segments(ReplayWatch& watch) {
  io::sim::Disk& disk = watch.node->machine().disk();
  for (const std::string& root : watch.node->settings().log_dirs) {
    for (const io::DirectoryEntry& entry : disk.list(root).value_or(std::vector<io::DirectoryEntry>{})) {
      if (!entry.is_directory || entry.name.starts_with("__cluster_metadata")) continue;
      for (const std::string& path : files_in(disk, engine::join_path(root, entry.name), engine::suffix::log))
        if (const auto inode = disk.open(path, io::OpenMode::read))
          watch.segments.emplace_back(*inode, (*inode)->file.generation());
    }
  }
}

void look(const std::shared_ptr<ReplayWatch>& watch) {
  if (watch->world->now() >= watch->end || watch->node->serving() || !has_journal(*watch->node)) return;
  bool is_replaying = false;
  for (const auto& [inode, generation] : watch->segments) is_replaying |= inode->file.generation() != generation;
  // Each look may let the replay go on, so that its later steps are cut too.
  if (is_replaying && watch->draws.below(12) == 0) {
    watch->node->note("fault: a power cut during the replay");
    return watch->node->power_cut(watch->lasts);
  }
  watch->world->at(watch->world->now() + look_interval, [watch] { look(watch); });
}

}  // namespace

void cut_power_in_replay(io::sim::World& world, NodeHost& node, Duration lasts, Instant end, Random draws) {
  node.power_cut(lasts);
  const auto watch = std::make_shared<ReplayWatch>(ReplayWatch{&world, &node, lasts, end, draws, {}});
  note_segments(*watch);
  world.at(world.now() + lasts, [watch] { look(watch); });
}

}  // namespace highwater::sim
