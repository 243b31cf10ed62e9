#include "checkers/replicas.h"

#include <fmt/core.h>

#include <algorithm>

#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/engine/log/storage/files/file_names.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::sim {

namespace {

struct Replica {
  std::string node;
  std::string bytes;
  std::vector<Offset> segments;  // their base offsets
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

std::vector<Offset> segments_in(io::sim::Disk& disk, const std::string& folder) {
  std::vector<Offset> bases;
  const auto entries = disk.list(folder);
  if (!entries.has_value()) return {};
  for (const io::DirectoryEntry& entry : *entries) {
    const auto name = engine::parse_offset_file_name(entry.name);
    if (name.has_value() && name->suffix == engine::suffix::log) bases.push_back(name->offset);
  }
  std::ranges::sort(bases);
  return bases;
}

std::vector<Replica> replicas_in(const std::vector<ReplicaDisk>& disks, const std::string& folder) {
  std::vector<Replica> replicas;
  for (const ReplicaDisk& each : disks) {
    for (const std::string& root : each.roots) {
      const std::string path = engine::join_path(root, folder);
      if (each.disk->list(path).has_value())
        replicas.push_back({each.node, log_bytes(*each.disk, path), segments_in(*each.disk, path)});
    }
  }
  return replicas;
}

// The offset after the replica's last record, which may be remote.
Offset end_of(const Replica& replica) {
  Offset end = replica.segments.empty() ? no_offset : replica.segments.back();
  records::for_each_batch(as_bytes(replica.bytes), [&end](const records::RawBatch& batch) {
    if (batch.has_header()) end = batch.view().last_offset() + 1;
  });
  return end;
}

}  // namespace

std::string log_bytes(io::sim::Disk& disk, const std::string& folder) {
  std::string bytes;
  for (const Offset base : segments_in(disk, folder))
    bytes += disk.content(engine::join_path(folder, engine::offset_file_name(base, engine::suffix::log))).value_or("");
  return bytes;
}

std::optional<std::string> replicas_differ(const std::vector<ReplicaDisk>& disks, const Place& place,
                                           std::size_t expected, LogPart part) {
  const std::string folder = fmt::format("{}-{}", place.topic, place.partition);
  const std::vector<Replica> replicas = replicas_in(disks, folder);
  if (replicas.size() != expected)
    return fmt::format("{} has {} replicas instead of {}", folder, replicas.size(), expected);
  for (std::size_t i = 1; i < replicas.size(); ++i) {
    const Replica& one = replicas[0];
    const Replica& other = replicas[i];
    if (part == LogPart::whole && one.bytes != other.bytes)
      return fmt::format("{}: {}", folder, difference(one, other));
    if (part == LogPart::whole) continue;
    if (end_of(one) != end_of(other) || !(one.bytes.ends_with(other.bytes) || other.bytes.ends_with(one.bytes))) {
      return fmt::format("{}: the last records of {} before {} and of {} before {} differ", folder, one.node,
                         end_of(one), other.node, end_of(other));
    }
  }
  return std::nullopt;
}

std::optional<std::string> too_many_local_segments(const std::vector<ReplicaDisk>& disks, const Place& place) {
  // A follower rolls at other offsets than its leader: the leader's active segment may span three of its own.
  constexpr std::size_t segments_max = 3;
  const std::string folder = fmt::format("{}-{}", place.topic, place.partition);
  for (const Replica& replica : replicas_in(disks, folder))
    if (replica.segments.size() > segments_max)
      return fmt::format("{} keeps {} segments of {}", replica.node, replica.segments.size(), folder);
  return std::nullopt;
}

bool has_local_copy(const std::vector<ReplicaDisk>& disks, const Place& place, Offset offset) {
  const std::string folder = fmt::format("{}-{}", place.topic, place.partition);
  for (const ReplicaDisk& each : disks)
    for (const std::string& root : each.roots)
      for (const io::DirectoryEntry& entry : each.disk->list(root).value_or(std::vector<io::DirectoryEntry>())) {
        if (entry.name != folder && !(entry.name.starts_with(folder + ".") && entry.name.ends_with("-stray"))) continue;
        const std::string path = engine::join_path(root, entry.name);
        const Replica replica{each.node, log_bytes(*each.disk, path), segments_in(*each.disk, path)};
        if (offset < end_of(replica) && replica.segments.front() <= offset) return true;
      }
  return false;
}

RemovalWatch::RemovalWatch(const std::vector<ReplicaDisk>& disks, const std::vector<Place>& places,
                           std::string_view node) {
  for (const Place& place : places) {
    const std::string folder = fmt::format("{}-{}", place.topic, place.partition);
    const std::vector<Replica> replicas = replicas_in(disks, folder);
    Offset active = 0;  // no leader's active segment begins later
    for (const Replica& replica : replicas)
      if (!replica.segments.empty()) active = std::max(active, replica.segments.back());
    // An empty replica may begin at the last uploaded offset.
    for (const Replica& replica : replicas)
      if (!replica.bytes.empty() && (node.empty() || node == replica.node))
        watched_.push_back({*std::ranges::find(disks, replica.node, &ReplicaDisk::node), folder, active});
  }
}

std::optional<std::string> RemovalWatch::removal() const {
  for (const Watched& watched : watched_)
    for (const Replica& replica : replicas_in({watched.disk}, watched.folder))
      if (!replica.segments.empty() && replica.segments.front() > watched.from)
        return fmt::format("{} has removed offsets {} to {} of {}", replica.node, watched.from,
                           replica.segments.front() - 1, watched.folder);
  return std::nullopt;
}

}  // namespace highwater::sim
