// Where the files of another sink end. Confluent's HDFS sink keeps its position only in their names,
// TOPIC+PARTITION+FIRST+LAST.EXTENSION.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "connect/connectors/files/writer/store.h"

namespace highwater::connect::storage {

struct FileSearch {
  std::string directory;  // with all below it
  std::string topic;
  std::set<std::int32_t> partitions;
  std::string delimiter;
  std::string extension;
  bool has_partition_directories = false;  // those of the default partitioner
};

struct LastFile {
  std::string path;
  std::int64_t end = 0;  // the offset after its last record
  std::int64_t modified_ms = 0;
};

// For each of the partitions that has files.
TaskResult<std::map<std::int32_t, LastFile>> find_file_ends(Store& store, const FileSearch& search);

}  // namespace highwater::connect::storage
