// A key store and a trust store as PEM files in memory, the form that the client library takes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "connect/connectors/mysql/client/connection.h"

namespace highwater::connect::mysql {

class TlsFiles {
 public:
  TlsFiles() = default;
  TlsFiles(const TlsFiles&) = delete;
  TlsFiles& operator=(const TlsFiles&) = delete;
  ~TlsFiles();

  // `keys` may have database.ssl.keystore and database.ssl.truststore, each also with .password. Sets their paths in
  // `settings`, which are valid while this object exists.
  TaskResult<> load(const Properties& keys, const TaskContext& context, Settings& settings);

 private:
  // Returns its path.
  TaskResult<std::string> add(std::string_view content);

  std::vector<int> descriptors_;
};

}  // namespace highwater::connect::mysql
