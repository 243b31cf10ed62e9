// The files in the root of one directory, fitted to the logs that a backup has. They carry the evidence of a loss, so a
// log that the node would not trust is not trusted after a restore either.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/engine/log/dirs/directory_manifest.h"
#include "broker/engine/log/dirs/replica_list.h"
#include "broker/engine/log/storage/files/checkpoint_text.h"
#include "broker/recovery/backup/manifest.h"
#include "common/foundation/base/result.h"
#include "common/io/host.h"

namespace highwater::node::backup {

class RootFiles {
 public:
  using LogName = engine::OffsetsByName::key_type;

  RootFiles(io::Host& host, std::string source) : host_(host), source_(std::move(source)) {}

  // The cleaner's offsets must not be newer than the copied segments, and the log starts not older.
  Result<void> read_before_logs();
  Result<void> read_after_logs();

  void note_log(const LogName& log, const Uuid& topic_id);
  // The log grew after `segment` was copied, and now ends at `end`. Recovery must rebuild the indexes from there on.
  void note_cut(const LogName& log, Offset segment, Offset end);
  // The entries of that name are those of an earlier topic.
  void note_new(const LogName& log);

  // Writes them to `target`, and appends them as those of that directory.
  Result<void> write(const std::string& target, std::size_t directory, std::vector<StoredFile>& files) const;

 private:
  Result<void> read_checkpoint(std::string_view name);

  io::Host& host_;
  std::string source_;
  std::map<std::string_view, engine::OffsetsByName> checkpoints_;  // by file name
  engine::ReplicaList replicas_;
  engine::DamagedSegments damaged_;
};

}  // namespace highwater::node::backup
