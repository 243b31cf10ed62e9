// The key store and trust store of database.ssl.* as PEM files in memory, the form that the client library takes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "services/connectors/mysql/connection.h"

namespace highwater::connect::mysql_source {

class TlsFiles {
 public:
  TlsFiles() = default;
  TlsFiles(const TlsFiles&) = delete;
  TlsFiles& operator=(const TlsFiles&) = delete;
  ~TlsFiles();

  // Sets the paths in `settings`, which are valid while this object exists.
  TaskResult<> load(const Config& config, const TaskContext& context, mysql::Settings& settings);

 private:
  // Its path; empty for no content.
  TaskResult<std::string> add(std::string_view content);

  std::vector<int> descriptors_;
};

}  // namespace highwater::connect::mysql_source
