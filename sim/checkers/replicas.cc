#include "checkers/replicas.h"

#include <fmt/core.h>

#include <algorithm>

#include "engine/storage/checkpoint_text.h"
#include "engine/storage/file_names.h"
#include "protocol/records/batch_scan.h"

namespace highwater::sim {

namespace {

struct Replica {
  std::string node;
  std::string bytes;
};

std::string describe(ByteView bytes, std::size_t position) {
  std::string found = fmt::format("ends after {} bytes", bytes.size());
  records::for_each_batch(bytes, [&](const records::RawBatch& batch) {
    if (position < batch.position || position >= batch.position + batch.bytes.size() || !batch.has_header()) return;
    const records::BatchView view = batch.view();
    found = fmt::format("has offsets {}..{} of epoch {}", view.base_offset(), view.last_offset(), view.leader_epoch());
  });
  return found;
}

std::string difference(const Replica& one, const Replica& other) {
  const auto [here, there] = std::ranges::mismatch(one.bytes, other.bytes);
  const auto position = static_cast<std::size_t>(here - one.bytes.begin());
  return fmt::format("{} {}, where {} {}", one.node, describe(as_bytes(one.bytes), position), other.node,
                     describe(as_bytes(other.bytes), position));
}

}  // namespace

std::string log_bytes(io::sim::Disk& disk, const std::string& folder) {
  std::vector<std::string> names;
  const auto entries = disk.list(folder);
  if (!entries.has_value()) return {};
  for (const io::DirectoryEntry& entry : *entries) {
    const auto name = engine::parse_offset_file_name(entry.name);
    if (name.has_value() && name->suffix == engine::suffix::log) names.push_back(entry.name);
  }
  std::ranges::sort(names);
  std::string bytes;
  for (const std::string& name : names) bytes += disk.content(engine::join_path(folder, name)).value_or("");
  return bytes;
}

std::optional<std::string> replicas_differ(const std::vector<ReplicaDisk>& disks, const Place& place,
                                           std::size_t expected) {
  const std::string folder = fmt::format("{}-{}", place.topic, place.partition);
  std::vector<Replica> replicas;
  for (const ReplicaDisk& each : disks) {
    for (const std::string& root : each.roots) {
      const std::string path = engine::join_path(root, folder);
      if (each.disk->list(path).has_value()) replicas.push_back({each.node, log_bytes(*each.disk, path)});
    }
  }
  if (replicas.size() != expected)
    return fmt::format("{} has {} replicas instead of {}", folder, replicas.size(), expected);
  for (std::size_t i = 1; i < replicas.size(); ++i) {
    if (replicas[i].bytes != replicas[0].bytes)
      return fmt::format("{}: {}", folder, difference(replicas[0], replicas[i]));
  }
  return std::nullopt;
}

}  // namespace highwater::sim
