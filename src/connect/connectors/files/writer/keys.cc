// The keys of Confluent's storage sinks.
#include "connect/connectors/files/writer/file_encoder.h"
#include "connect/connectors/files/writer/file_sink.h"
#include "connect/connectors/files/writer/partitioner.h"

namespace highwater::connect::storage {

std::vector<ConfigKey> with_file_sink_keys(std::vector<ConfigKey> own) {
  using enum KeyType;
  const std::vector<ConfigKey> shared{
      {"flush.size", int32, required, "Records per Kafka partition to write before committing files.", "", 1},
      {"rotate.interval.ms", int64, "-1", "Commit files when record timestamps span this interval.", "", -1},
      {"rotate.schedule.interval.ms", int64, "-1", "Commit at multiples of this time after midnight.", "", -1},
      {"topics.dir", string, "topics", "Top-level directory for the data of all topics."},
      {"partitioner.class", string, "io.confluent.connect.storage.partitioner.DefaultPartitioner",
       "Partitioner that selects each record's directory.",
       "io.confluent.connect.storage.partitioner.DefaultPartitioner,"
       "io.confluent.connect.storage.partitioner.FieldPartitioner,"
       "io.confluent.connect.storage.partitioner.TimeBasedPartitioner,"
       "io.confluent.connect.storage.partitioner.DailyPartitioner,"
       "io.confluent.connect.storage.partitioner.HourlyPartitioner,"
       "io.confluent.connect.hdfs.partitioner.DefaultPartitioner,"
       "io.confluent.connect.hdfs.partitioner.FieldPartitioner,"
       "io.confluent.connect.hdfs.partitioner.TimeBasedPartitioner,"
       "io.confluent.connect.hdfs.partitioner.DailyPartitioner,"
       "io.confluent.connect.hdfs.partitioner.HourlyPartitioner"},
      {"partition.field.name", list, unset, "The fields for FieldPartitioner."},
      {"partition.duration.ms", int64, "-1", "Time span of each TimeBasedPartitioner directory.", "", -1},
      {"path.format", string, "", "The Joda-Time pattern of TimeBasedPartitioner."},
      {"timezone", string, "UTC", "Time zone for directory names and scheduled rotation."},
      {"locale", string, "en", "Locale for names in path.format."},
      {"timestamp.extractor", string, "Wallclock", "Source of record timestamps.", "Wallclock,Record,RecordField"},
      {"timestamp.field", string, "timestamp", "Timestamp field for the RecordField extractor."},
      {"behavior.on.null.values", string, "fail", "How to handle tombstones.", "fail,ignore"},
      {"avro.codec", string, "null", "Compression of Avro files.", "null,deflate,snappy,zstandard"},
      {"parquet.codec", string, "snappy", "Compression of Parquet files: none, snappy, gzip or zstd."},
      {"allow.optional.map.keys", boolean, "false", "Write maps with optional string keys as Parquet maps, not lists."},
      {"connect.meta.data", boolean, "true", "Keep Connect's attributes in Avro schemas."},
      {"enhanced.avro.schema.support", boolean, "false", "Name the branches of unions by their full names."},
      {"scrub.invalid.names", boolean, "false", "Replace characters that Avro forbids in names."},
      {"json.decimal.format", string, "BASE64", "How JSON files write decimals.", "BASE64,NUMERIC"},
      {"schema.compatibility", string, "NONE",
       "With NONE, every schema change starts a new file; otherwise, records that are compatible with the open file's "
       "schema are written to that file.",
       "NONE,BACKWARD,FORWARD,FULL"},
      {"file.delim", string, "+", "Separates the parts of a file name."},
      {"directory.delim", string, "/", "Separates directories.", "/"},
      {"filename.offset.zero.pad.width", int32, "10", "Zero-padded width of offsets in file names.", "", 0, 20},
      {"storage.class", unused, unset, "The connector class determines the storage."},
      {"schema.generator.class", unused, unset, "No Hive tables are created."},
      {"schemas.cache.config", unused, unset, "This connector does not need a schema cache."},
      {"schema.cache.size", unused, unset, "This connector does not need a schema cache."},
      {"retry.backoff.ms", unused, unset, "Use errors.retry.delay.max.ms."},
      {"shutdown.timeout.ms", unused, unset, "Use the worker's task.shutdown.graceful.timeout.ms."},
      refused_key("mode", "Backup modes are not available; the files contain only the record values.", "GENERIC"),
      refused_key("hive.integration", "Create an external table over topics.dir.", "false"),
      {"hive.", unused, unset, "No Hive tables are created."},
      {"confluent.license", unused, unset, "No licence is needed."},
      {"confluent.topic.", unused, unset, "No licence is needed."},
  };
  own.insert(own.end(), shared.begin(), shared.end());
  return own;
}

void validate_file_sink(Config& config) {
  const Partitioner partitioner(config);
  validate_file_format(config);
  if (const std::string root = root_directory(config); !root.empty() && !is_plain_path(root))
    config.reject("topics.dir", "must be a path without colons, and without segments that are empty, '.' or '..'");
  const std::string& delimiter = config.text("file.delim");
  if (delimiter.empty() || delimiter.size() > 8 || escape_name(delimiter + "x") != delimiter + "x")
    config.reject("file.delim", "must be 1 to 8 characters that are safe in a file name");
}

}  // namespace highwater::connect::storage
