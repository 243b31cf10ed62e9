#include "faults/bit_rot.h"

#include <fmt/core.h>

#include <algorithm>
#include <sstream>
#include <utility>
#include <vector>

#include "common/protocol/records/batch_scan.h"

namespace highwater::sim {

namespace {

constexpr std::size_t first_checksummed = 21;  // the attributes, in magic 2

struct Candidate {
  std::string topic;
  std::int32_t partition = 0;
  Offset recovery_point = 0;
};

// "0", the number of lines, then "topic partition offset" each.
std::vector<Candidate> candidates_in(const std::string& checkpoint) {
  std::istringstream lines(checkpoint);
  std::int32_t version = 0;
  std::size_t count = 0;
  lines >> version >> count;
  std::vector<Candidate> candidates;
  Candidate each;
  while (lines >> each.topic >> each.partition >> each.recovery_point) {
    if (each.topic.starts_with('t') && each.recovery_point > 0) candidates.push_back(each);
  }
  return candidates;
}

struct BatchPlace {
  std::string path;
  std::uint64_t position = 0;
  std::uint64_t size = 0;
};

std::vector<BatchPlace> batches_below(io::sim::Disk& disk, const std::string& folder, Offset recovery_point) {
  std::vector<BatchPlace> found;
  const auto entries = disk.list(folder);
  if (!entries.has_value()) return found;
  for (const auto& entry : *entries) {
    if (!entry.name.ends_with(".log")) continue;
    const std::string path = fmt::format("{}/{}", folder, entry.name);
    const std::string bytes = disk.content(path).value_or(std::string());
    records::for_each_batch(as_bytes(bytes), [&](const records::RawBatch& batch) {
      if (!batch.has_header() || batch.view().last_offset() >= recovery_point) return;
      found.push_back({path, batch.position, batch.bytes.size()});
    });
  }
  return found;
}

Offset checkpointed(io::sim::Disk& disk, const std::string& file, const Candidate& log) {
  for (const Candidate& each : candidates_in(disk.content(file).value_or(std::string())))
    if (each.topic == log.topic && each.partition == log.partition) return each.recovery_point;
  return 0;
}

// The batches that this node knows to be durable and committed, also after a crash.
std::vector<BatchPlace> settled_batches(NodeHost& node, const Candidate& log) {
  io::sim::Disk& disk = node.machine().disk();
  for (const std::string& root : node.settings().log_dirs) {
    const Offset end = std::min(checkpointed(disk, root + "/recovery-point-offset-checkpoint", log),
                                checkpointed(disk, root + "/replication-offset-checkpoint", log));
    if (end > 0) return batches_below(disk, fmt::format("{}/{}-{}", root, log.topic, log.partition), end);
  }
  return {};
}

std::string settled_bytes(NodeHost& node, const std::vector<BatchPlace>& batches) {
  std::string bytes, path, file;
  for (const BatchPlace& batch : batches) {
    if (std::exchange(path, batch.path) != batch.path) file = node.machine().disk().content(path).value_or("");
    bytes.append(file, batch.position, batch.size);
  }
  return bytes;
}

}  // namespace

void RottenBit::turn_back() const {
  flip();
  io::sim::Disk& disk = node->machine().disk();
  const std::string name = fmt::format("{}-{}", topic, partition);
  for (const std::string& root : node->settings().log_dirs) {
    const auto folders = disk.list(root);
    if (!folders.has_value()) continue;
    for (const auto& folder : *folders) {
      if (folder.name != name && !folder.name.starts_with(name + ".")) continue;
      const std::string copy = fmt::format("{}/{}{}", root, folder.name, path.substr(path.rfind('/')));
      const std::string bytes = disk.content(copy).value_or(std::string());
      if (copy != path && offset < bytes.size() && static_cast<std::uint8_t>(bytes[offset] ^ sound_byte) == 1 << bit)
        disk.flip_bit(copy, offset, bit);
    }
  }
}

std::optional<RottenBit> choose_repairable_bit(NodeHost& node, const std::vector<NodeHost*>& peers, Random& random) {
  const std::optional<RottenBit> any = choose_bit(node, random);
  if (!any.has_value()) return std::nullopt;
  const Candidate log{any->topic, any->partition};
  const std::vector<BatchPlace> batches = settled_batches(node, log);
  if (batches.empty()) return std::nullopt;
  const auto count = static_cast<std::ptrdiff_t>(1 + random.below(batches.size()));
  const std::vector<BatchPlace> up_to_it(batches.begin(), batches.begin() + count);
  // Equal prefixes are sound. Logs that are all refused at the start cannot repair each other, so the peer's whole log
  // must be sound too: it has to agree with this one as far as both go.
  const std::string ours = settled_bytes(node, batches);
  const std::size_t needed = settled_bytes(node, up_to_it).size();
  const bool has_good_copy = std::ranges::any_of(peers, [&](NodeHost* peer) {
    const std::string theirs = settled_bytes(*peer, settled_batches(*peer, log));
    return theirs.size() >= needed && (theirs.starts_with(ours) || ours.starts_with(theirs));
  });
  if (!has_good_copy) return std::nullopt;
  const BatchPlace& batch = up_to_it.back();
  const std::uint64_t byte = random.below(random.below(2) == 0 ? first_checksummed : batch.size);
  if (byte == records::header::magic - 1) return std::nullopt;
  return RottenBit{&node, log.topic, log.partition, batch.path, batch.position + byte, any->bit};
}

std::optional<RottenBit> choose_bit(NodeHost& node, Random& random) {
  io::sim::Disk& disk = node.machine().disk();
  const std::vector<std::string>& roots = node.settings().log_dirs;
  const std::string& root = roots[random.below(roots.size())];
  const auto checkpoint = disk.content(root + "/recovery-point-offset-checkpoint");
  const std::vector<Candidate> candidates = candidates_in(checkpoint.value_or(std::string()));
  if (candidates.empty()) return std::nullopt;
  const Candidate& chosen = candidates[random.below(candidates.size())];
  const std::vector<BatchPlace> batches =
      batches_below(disk, fmt::format("{}/{}-{}", root, chosen.topic, chosen.partition), chosen.recovery_point);
  if (batches.empty()) return std::nullopt;
  const BatchPlace& batch = batches[random.below(batches.size())];
  RottenBit rotten{.node = &node,
                   .topic = chosen.topic,
                   .partition = chosen.partition,
                   .path = batch.path,
                   .offset = batch.position + first_checksummed + random.below(batch.size - first_checksummed),
                   .bit = static_cast<int>(random.below(8))};
  rotten.sound_byte = disk.content(rotten.path).value_or(std::string()).at(rotten.offset);
  return rotten;
}

}  // namespace highwater::sim
