#include "apply/file/state_reader.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "common/foundation/base/try.h"

namespace highwater::declared {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t max_files = 100'000;

bool is_yaml(const fs::path& path) {
  return is_same_word(path.extension().string(), ".yaml") || is_same_word(path.extension().string(), ".yml");
}

Result<std::vector<std::string>> files_of(const std::string& path) {
  std::error_code error;
  if (!fs::is_directory(path, error)) return std::vector{path};
  std::vector<std::string> files;
  for (fs::recursive_directory_iterator entry(path, fs::directory_options::follow_directory_symlink, error);
       !error && entry != fs::end(entry); entry.increment(error)) {
    const fs::path& found = entry->path();
    // Such as .git, and the ..data folders of a mounted ConfigMap.
    if (found.filename().string().starts_with('.')) {
      entry.disable_recursion_pending();
    } else if (is_yaml(found)) {
      files.push_back(found);
    }
    if (files.size() > max_files) return failure(path + " has more than 100,000 files");
  }
  if (error) return failure(fmt::format("Cannot read {}: {}", path, error.message()));
  std::ranges::sort(files);
  return files;
}

Result<std::vector<Node>> read_documents(const std::string& file) {
  HW_ASSIGN(const std::string text, read_text_file(file));
  return parse_yaml(text, file == "-" ? "standard input" : file);
}

}  // namespace

State read_state(const std::string& path, Findings& findings) {
  State state;
  const auto files = files_of(path);
  if (!files) {
    findings.error("", files.error().text);
    return state;
  }
  NodeReader reader(findings);
  std::string cluster;
  for (const std::string& file : *files) {
    const auto documents = read_documents(file);
    if (!documents) {
      findings.error("", documents.error().text);
      continue;
    }
    for (const Node& document : *documents) {
      if (document.has("kind") || document.has("apiVersion")) {
        read_kubernetes_document(reader, document, cluster, state);
      } else {
        read_own_document(reader, document, fs::path(file).parent_path(), state);
      }
    }
  }
  if (state.sections.empty() && findings.errors.empty()) findings.error("", path + " declares nothing");
  return state;
}

}  // namespace highwater::declared
