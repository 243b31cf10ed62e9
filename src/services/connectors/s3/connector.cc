// The keys of Confluent's S3 sink.
#include "services/connectors/s3/access_keys.h"
#include "services/connectors/s3/bucket.h"
#include "services/connectors/storage/file_sink.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> s3_keys() {
  using enum KeyType;
  return storage::with_file_sink_keys({
      {"format.class", string, required, "The format of the files.",
       "io.confluent.connect.s3.format.json.JsonFormat,io.confluent.connect.s3.format.avro.AvroFormat"},
      {"s3.compression.type", string, "none", "Compression of JSON files.", "none,gzip"},
      {"s3.part.size", int32, "26214400", "Bytes in a part of an upload.", "", 5 << 20, 1 << 30},
  });
}

void validate_s3(Config& config) {
  storage::validate_file_sink(config);
  s3::validate_access(config);
  if (config.text("s3.compression.type") != "none" && config.text("format.class").ends_with("AvroFormat"))
    config.reject("s3.compression.type", "Avro files are compressed with avro.codec");
}

TaskResult<std::unique_ptr<SinkTask>> start_s3(const Config& config, SinkContext& context) {
  auto bucket = s3::open_bucket(config, context);
  if (!bucket) return std::unexpected(bucket.error());
  return storage::make_file_sink(config, context, std::move(*bucket),
                                 {.part_bytes = static_cast<std::size_t>(config.integer("s3.part.size"))});
}

}  // namespace

void add_s3_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "io.confluent.connect.s3.S3SinkConnector",
                     .task_class = "io.confluent.connect.s3.S3SinkTask",
                     .keys = s3::with_access_keys(s3_keys()),
                     .validate = validate_s3,
                     .start_sink = start_s3,
                     .stores_positions = true});
}

}  // namespace highwater::connect
