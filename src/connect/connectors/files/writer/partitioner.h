// The directory of a record below that of its topic, as Confluent's storage partitioners choose it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/config.h"
#include "connect/api/record.h"
#include "serde/datetime/date_pattern.h"

namespace highwater::connect::storage {

class Partitioner {
 public:
  // Rejects the keys that are wrong.
  explicit Partitioner(Config& config);

  // By timestamp.extractor.
  Result<std::int64_t> time_of(const Record& record, std::int64_t now_ms) const;
  Result<std::string> directory_of(const Record& record, std::int64_t time_ms) const;
  bool uses_time() const { return duration_ms_ > 0; }
  const datetime::TimeZone& zone() const { return zone_; }

 private:
  void read_time_keys(Config& config, std::string_view pattern, std::int64_t duration_ms);

  std::vector<std::string> fields_;
  std::string extractor_;
  std::string time_field_;
  std::int64_t duration_ms_ = 0;
  datetime::DatePattern pattern_;
  datetime::TimeZone zone_;
};

// topics.dir without slashes at its ends; may be empty.
std::string root_directory(const Config& config);
// Makes any text one name in a path, with the %XX that Hive and Spark decode.
std::string escape_name(std::string_view text);
// No empty name, "." or "..", and no colon, which HDFS forbids.
bool is_plain_path(std::string_view path);

}  // namespace highwater::connect::storage
