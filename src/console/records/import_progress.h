// Which records of a file an import has written. Partitions fail separately, so these need not be the first ones.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::console {

class ImportProgress {
 public:
  // `scope` is all else that must stay the same between two attempts.
  ImportProgress(std::string_view file, std::string_view scope, std::size_t records);

  std::size_t size() const { return is_written_.size(); }
  bool is_written(std::size_t index) const { return is_written_[index]; }
  void set_written(std::size_t index) { is_written_[index] = true; }

  // Safe in a URL. It takes a character for six records between the first unwritten and the last written one.
  std::string token() const;
  // Returns false for a token that is malformed, or of another file or scope.
  bool resume(std::string_view token);

 private:
  std::string fingerprint_;
  std::vector<bool> is_written_;
};

}  // namespace highwater::console
