// The sink task and the keys that S3 and HDFS share. The open files of a Kafka partition are committed together.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "connect/api/connector.h"
#include "connect/connectors/files/writer/store.h"

namespace highwater::connect::storage {

struct FileSinkOptions {
  std::size_t part_bytes = 0;      // of each append() but a file's last
  bool names_last_offset = false;  // besides the first
};

// `own` must include format.class.
std::vector<ConfigKey> with_file_sink_keys(std::vector<ConfigKey> own);
void validate_file_sink(Config& config);

std::unique_ptr<SinkTask> make_file_sink(const Config& config, SinkContext& context, std::unique_ptr<Store> store,
                                         const FileSinkOptions& options);

}  // namespace highwater::connect::storage
