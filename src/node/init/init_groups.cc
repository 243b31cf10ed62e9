#include "node/init/init_groups.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <set>
#include <system_error>

#include "foundation/base/utf8.h"
#include "foundation/base/whole_number.h"
#include "machines/group/reserved_group.h"
#include "protocol/api/internal_topics.h"
#include "protocol/records/batch_scan.h"
#include "protocol/records/record_reader.h"

namespace highwater::node {
namespace {

using LiveKeys = std::set<std::vector<std::uint8_t>>;

std::vector<std::filesystem::path> sorted_entries(const std::filesystem::path& directory) {
  std::vector<std::filesystem::path> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end; at.increment(error))
    entries.push_back(at->path());
  std::ranges::sort(entries);
  return entries;
}

void collect_keys(const records::RawBatch& batch, LiveKeys& keys) {
  if (!batch.has_header()) return;
  const records::BatchView view = batch.view();
  if (view.is_control()) return;
  records::RecordReader reader(view);
  for (auto next = reader.next(); next.has_value() && next->has_value(); next = reader.next()) {
    const records::Record& record = **next;
    if (!record.key.present || !group::parse_reserved_key(record.key.bytes)) continue;
    std::vector<std::uint8_t> key(record.key.bytes.begin(), record.key.bytes.end());
    if (record.value.present) {
      keys.insert(std::move(key));
    } else {
      keys.erase(key);
    }
  }
}

// Returns false if the file cannot be read. A torn tail is normal: the broker may be running.
bool scan_segment(const std::filesystem::path& path, LiveKeys& keys) {
  constexpr std::size_t read_bytes = std::size_t{1} << 20;
  std::ifstream file(path, std::ios::binary);
  std::vector<std::uint8_t> buffer;
  while (file) {
    const std::size_t kept = buffer.size();
    buffer.resize(kept + read_bytes);
    file.read(reinterpret_cast<char*>(buffer.data() + kept), read_bytes);
    buffer.resize(kept + static_cast<std::size_t>(file.gcount()));
    records::BatchScanner scanner(buffer);
    while (const auto batch = scanner.next()) collect_keys(*batch, keys);
    if (scanner.end() != records::ScanEnd::clean && scanner.end() != records::ScanEnd::truncated) return true;
    buffer.erase(buffer.begin(), buffer.begin() + static_cast<std::ptrdiff_t>(scanner.position()));
  }
  return file.eof();
}

}  // namespace

std::vector<std::string> unserved_group_warnings(const std::vector<std::string>& directories) {
  const std::string prefix = fmt::format("{}-", api::group_offsets_topic);
  std::set<std::string> warnings;
  LiveKeys keys;
  for (const std::string& directory : directories)
    for (const std::filesystem::path& partition : sorted_entries(directory)) {
      const std::string name = partition.filename();
      if (!name.starts_with(prefix) || !whole_number<std::int32_t>(name.substr(prefix.size()))) continue;
      for (const std::filesystem::path& file : sorted_entries(partition))
        if (file.extension() == ".log" && !scan_segment(file, keys))
          warnings.insert(fmt::format("{} cannot be read: it may hold share or streams groups", file.string()));
    }
  for (const std::vector<std::uint8_t>& key : keys) {
    const group::ReservedKey parsed = *group::parse_reserved_key(key);
    warnings.insert(printable(group::unserved_group_warning(parsed.type, parsed.group)));
  }
  return {warnings.begin(), warnings.end()};
}

}  // namespace highwater::node
