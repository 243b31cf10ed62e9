// The keys of Confluent's sinks for S3, Google Cloud Storage and Azure Blob Storage.
#include "connect/connectors/files/s3/access_keys.h"
#include "connect/connectors/files/s3/bucket.h"
#include "connect/connectors/files/s3/cloud_keys.h"
#include "connect/connectors/files/writer/file_sink.h"
#include "connect/connectors/files/writer/partitioner.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> with_format_keys(std::vector<ConfigKey> keys, std::string_view formats,
                                        std::string_view compression_key) {
  using enum KeyType;
  keys.insert(keys.begin(),
              {{"format.class", string, required, "The format of the files.", formats},
               {"format.bytearray.extension", string, ".bin", "File extension for ByteArrayFormat."},
               {.name = "format.bytearray.separator",
                .default_value = "\n",
                .documentation = "Record separator for ByteArrayFormat.",
                .keeps_spaces = true},
               {compression_key, string, "none", "Compression of files other than Avro and Parquet.", "none,gzip"},
               refused_key("store.kafka.keys",
                           "Copy the required fields of the key into the value before it reaches this sink.", "false"),
               refused_key("store.kafka.headers",
                           "Copy the required headers into the value before it reaches this sink.", "false")});
  return storage::with_file_sink_keys(std::move(keys));
}

std::vector<ConfigKey> s3_keys() {
  using enum KeyType;
  std::vector<ConfigKey> keys = {
      refused_key("s3.schema.partition.affix.type", "Use FieldPartitioner, or one topic per schema.", "NONE"),
      refused_key("s3.object.tagging.key.value.pairs",
                  "Instead of tags, let S3 lifecycle rules and policies select the objects by their key prefix, the "
                  "value of topics.dir."),
      older_key("s3.sse.key", "s3.sse.customer.key"),
      {"s3.endpoint", unused, unset, "Set the endpoint in store.url."},
      {"aws.s3.endpoint", unused, unset, "Set the endpoint in store.url."},
      {"keys.format.class", unused, unset,
       "Record keys are not written to files (store.kafka.keys=true is not supported)."},
      {"headers.format.class", unused, unset,
       "Record headers are not written to files (store.kafka.headers=true is not supported)."},
      {"tombstone.encoded.partition", unused, unset, "Tombstones are not written."},
      {"report.null.values.to.dlq", unused, unset, "A tombstone goes to the dead letter queue unless it is ignored."},
      {"s3.object.tagging", unused, unset, "Objects are not tagged; each object name contains the first offset."},
      {"s3.object.behavior.on.tagging.error", unused, unset, "Objects are not tagged."},
      {"s3.compression.level", unused, unset, "The default level is used."},
      {"s3.elastic.buffer.", unused, unset, "Buffers grow as needed."},
      {"rotate.file.on.partition.change", unused, unset,
       "The sink keeps one file open per output directory, so a change of partition needs no rotation."},
      {"enable.conditional.writes", unused, unset, "The sink always uses conditional writes to commit files."},
      {"max.write.duration.ms", unused, unset,
       "A long write does not make the task leave its consumer group, so no time limit is needed."},
      {"s3.part.size", int32, "26214400", "Multipart upload part size in bytes.", "", 5 << 20, 1 << 30},
  };
  return with_format_keys(
      std::move(keys),
      "io.confluent.connect.s3.format.json.JsonFormat,io.confluent.connect.s3.format.avro.AvroFormat,"
      "io.confluent.connect.s3.format.bytearray.ByteArrayFormat,io.confluent.connect.s3.format.parquet.ParquetFormat",
      "s3.compression.type");
}

std::vector<ConfigKey> gcs_keys() {
  std::vector<ConfigKey> keys = s3::gcs_access_keys();
  keys.push_back({"gcs.part.size", KeyType::int32, "26214400", "Upload part size in bytes.", "", 1 << 20, 1 << 30});
  return with_format_keys(
      std::move(keys),
      "io.confluent.connect.gcs.format.json.JsonFormat,io.confluent.connect.gcs.format.avro.AvroFormat,"
      "io.confluent.connect.gcs.format.bytearray.ByteArrayFormat,io.confluent.connect.gcs.format.parquet.ParquetFormat",
      "gcs.compression.type");
}

std::vector<ConfigKey> azure_keys() {
  std::vector<ConfigKey> keys = s3::azure_access_keys();
  keys.push_back(
      {"azblob.block.size", KeyType::int32, "26214400", "Upload block size in bytes.", "", 1 << 20, 1 << 30});
  return with_format_keys(
      std::move(keys),
      "io.confluent.connect.azure.blob.format.json.JsonFormat,io.confluent.connect.azure.blob.format.avro.AvroFormat,"
      "io.confluent.connect.azure.blob.format.bytearray.ByteArrayFormat,"
      "io.confluent.connect.azure.blob.format.parquet.ParquetFormat",
      "az.compression.type");
}

void validate_format(Config& config, std::string_view compression_key) {
  storage::validate_file_sink(config);
  if (config.text(compression_key) != "none" && config.text("format.class").ends_with("AvroFormat"))
    config.reject(compression_key, "Avro files are compressed with avro.codec");
  if (config.text(compression_key) != "none" && config.text("format.class").ends_with("ParquetFormat"))
    config.reject(compression_key, "Parquet files are compressed with parquet.codec");
  if (const std::string& extension = config.text("format.bytearray.extension");
      !extension.starts_with('.') || extension.size() < 2 || storage::escape_name(extension) != extension)
    config.reject("format.bytearray.extension",
                  "must start with a dot and contain only characters that are safe in a file name");
}

void validate_s3(Config& config) {
  validate_format(config, "s3.compression.type");
  s3::validate_access(config);
  // Keys of other S3 sinks. Ignoring them would send the data to Amazon.
  for (const char* key : {"s3.endpoint", "aws.s3.endpoint"})
    if (!config.text(key).empty() && config.text("store.url").empty()) config.reject(key, "use store.url");
}

void validate_gcs(Config& config) {
  validate_format(config, "gcs.compression.type");
  s3::validate_gcs_access(config);
  if ((storage::root_directory(config) + "/").starts_with(".uploads/"))
    config.reject("topics.dir", "the folder .uploads is reserved for unfinished files");
}

void validate_azure(Config& config) {
  validate_format(config, "az.compression.type");
  s3::validate_azure_access(config);
}

TaskResult<std::unique_ptr<SinkTask>> start(const Config& config, SinkContext& context,
                                            TaskResult<std::unique_ptr<storage::Store>> bucket,
                                            std::string_view part_key) {
  if (!bucket) return std::unexpected(bucket.error());
  return storage::make_file_sink(config, context, std::move(*bucket),
                                 {.part_bytes = static_cast<std::size_t>(config.integer(part_key))});
}

TaskResult<std::unique_ptr<SinkTask>> start_s3(const Config& config, SinkContext& context) {
  return start(config, context, s3::open_bucket(config, context), "s3.part.size");
}

TaskResult<std::unique_ptr<SinkTask>> start_gcs(const Config& config, SinkContext& context) {
  return start(config, context, s3::as_file_store(s3::open_gcs_bucket(config, context), context), "gcs.part.size");
}

TaskResult<std::unique_ptr<SinkTask>> start_azure(const Config& config, SinkContext& context) {
  return start(config, context, s3::as_file_store(s3::open_azure_container(config, context), context),
               "azblob.block.size");
}

}  // namespace

void add_s3_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "io.confluent.connect.s3.S3SinkConnector",
                     .task_class = "io.confluent.connect.s3.S3SinkTask",
                     .keys = s3::with_access_keys(s3_keys()),
                     .validate = validate_s3,
                     .start_sink = start_s3,
                     .stores_positions = true});
  classes.push_back({.name = "io.confluent.connect.gcs.GcsSinkConnector",
                     .task_class = "io.confluent.connect.gcs.GcsSinkTask",
                     .keys = gcs_keys(),
                     .validate = validate_gcs,
                     .start_sink = start_gcs,
                     .stores_positions = true});
  classes.push_back({.name = "io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector",
                     .task_class = "io.confluent.connect.azure.blob.AzureBlobStorageSinkTask",
                     .keys = azure_keys(),
                     .validate = validate_azure,
                     .start_sink = start_azure,
                     .stores_positions = true});
}

}  // namespace highwater::connect
