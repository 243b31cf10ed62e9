#include "connect/connectors/files/writer/existing_files.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::connect::storage {
namespace {

// `numbers` is PARTITION+FIRST+LAST.
void note_file_end(const std::string& path, std::string_view numbers, const FileSearch& search,
                   std::map<std::int32_t, LastFile>& ends) {
  const std::size_t first = numbers.find(search.delimiter), second = numbers.rfind(search.delimiter);
  if (first == second) return;
  const auto partition = whole_number<std::int32_t>(numbers.substr(0, first));
  const auto last = whole_number<std::int64_t>(numbers.substr(second + search.delimiter.size()));
  if (!partition || !last || !search.partitions.contains(*partition) || *last < 0 || *last == INT64_MAX) return;
  if (LastFile& known = ends[*partition]; *last >= known.end) known = {path, *last + 1};
}

// By Hadoop's convention, such as _temporary or .hive-staging. The listing of a file has one empty name.
bool is_hidden_name(std::string_view name) {
  return name.empty() || name.starts_with('.') || (name.starts_with('_') && !name.contains('='));
}

}  // namespace

TaskResult<std::map<std::int32_t, LastFile>> find_file_ends(Store& store, const FileSearch& search) {
  const std::string prefix = search.topic + search.delimiter, suffix = "." + search.extension;
  std::vector<std::string> directories;
  for (const std::int32_t partition : search.partitions)
    directories.push_back(fmt::format("{}/partition={}", search.directory, partition));
  if (!search.has_partition_directories) directories = {search.directory};
  std::map<std::int32_t, LastFile> ends;
  while (!directories.empty()) {
    const std::string directory = std::move(directories.back());
    directories.pop_back();
    HW_ASSIGN(const std::vector<std::string> names, store.list(directory, ""));
    for (std::string_view name : names) {
      std::string path = fmt::format("{}/{}", directory, name);
      if (name.starts_with(prefix) && !name.contains('=')) {
        name.remove_prefix(prefix.size());
        if (name.ends_with(suffix)) note_file_end(path, name.substr(0, name.size() - suffix.size()), search, ends);
      } else if (!is_hidden_name(name) && directory.size() < Store::max_path_bytes) {
        directories.push_back(std::move(path));
      }
    }
  }
  for (auto& [partition, file] : ends) {
    HW_ASSIGN(file.modified_ms, store.modified_ms(file.path));
  }
  return ends;
}

}  // namespace highwater::connect::storage
