// The keys of Confluent's S3 sink.
#include "services/connectors/s3/access_keys.h"
#include "services/connectors/s3/bucket.h"
#include "services/connectors/storage/file_sink.h"
#include "services/connectors/storage/partitioner.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> s3_keys() {
  using enum KeyType;
  return storage::with_file_sink_keys({
      {"format.class", string, required, "The format of the files.",
       "io.confluent.connect.s3.format.json.JsonFormat,io.confluent.connect.s3.format.avro.AvroFormat,"
       "io.confluent.connect.s3.format.bytearray.ByteArrayFormat,io.confluent.connect.s3.format.parquet.ParquetFormat"},
      {"format.bytearray.extension", string, ".bin", "Ends the names of files in ByteArrayFormat."},
      {.name = "format.bytearray.separator",
       .default_value = "\n",
       .documentation = "Follows each value there.",
       .keeps_spaces = true},
      {"s3.compression.type", string, "none", "Compression of files other than Avro and Parquet.", "none,gzip"},
      refused_key("store.kafka.keys", "Copy what you need of the key into the value before it reaches this sink.",
                  "false"),
      refused_key("store.kafka.headers",
                  "Copy what you need of the headers into the value before it reaches this sink.", "false"),
      refused_key("s3.schema.partition.affix.type", "Use FieldPartitioner, or one topic per schema.", "NONE"),
      refused_key("s3.object.tagging.key.value.pairs", "Use bucket rules that select by the prefix topics.dir."),
      older_key("s3.sse.key", "s3.sse.customer.key"),
      {"s3.endpoint", unused, unset, "store.url names the endpoint."},
      {"aws.s3.endpoint", unused, unset, "store.url names the endpoint."},
      {"keys.format.class", unused, unset, "It belongs to store.kafka.keys."},
      {"headers.format.class", unused, unset, "It belongs to store.kafka.headers."},
      {"tombstone.encoded.partition", unused, unset, "Tombstones are not written."},
      {"report.null.values.to.dlq", unused, unset, "A tombstone goes to the dead letter queue unless it is ignored."},
      {"s3.object.tagging", unused, unset, "Objects get no tags; their names have the first offset."},
      {"s3.object.behavior.on.tagging.error", unused, unset, "Objects get no tags."},
      {"s3.compression.level", unused, unset, "The default level is used."},
      {"s3.elastic.buffer.", unused, unset, "Buffers grow as needed."},
      {"rotate.file.on.partition.change", unused, unset, "Each directory has its own open file."},
      {"enable.conditional.writes", unused, unset, "Commits always are conditional."},
      {"max.write.duration.ms", unused, unset, "The task stays in its group while it writes."},
      {"s3.part.size", int32, "26214400", "Bytes in a part of an upload.", "", 5 << 20, 1 << 30},
  });
}

void validate_s3(Config& config) {
  storage::validate_file_sink(config);
  s3::validate_access(config);
  // Keys of other S3 sinks. Ignoring them would send the data to Amazon.
  for (const char* key : {"s3.endpoint", "aws.s3.endpoint"})
    if (!config.text(key).empty() && config.text("store.url").empty()) config.reject(key, "use store.url");
  if (config.text("s3.compression.type") != "none" && config.text("format.class").ends_with("AvroFormat"))
    config.reject("s3.compression.type", "Avro files are compressed with avro.codec");
  if (config.text("s3.compression.type") != "none" && config.text("format.class").ends_with("ParquetFormat"))
    config.reject("s3.compression.type", "Parquet files are compressed with parquet.codec");
  if (const std::string& extension = config.text("format.bytearray.extension");
      !extension.starts_with('.') || extension.size() < 2 || storage::escape_name(extension) != extension)
    config.reject("format.bytearray.extension", "must be a dot and characters that are safe in a file name");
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
