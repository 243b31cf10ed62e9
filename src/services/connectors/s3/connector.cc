// The keys of Confluent's S3 sink.
#include "services/connectors/s3/bucket.h"
#include "services/connectors/storage/file_sink.h"
#include "services/connectors/web/target.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> s3_keys() {
  using enum KeyType;
  return storage::with_file_sink_keys({
      {"s3.bucket.name", string, required, "The bucket, which must exist."},
      {"s3.region", string, "us-west-2", "The bucket's region."},
      {"store.url", string, unset, "The endpoint of a store other than Amazon's."},
      {"s3.path.style.access.enabled", boolean, "true", "Put the bucket in the path instead of the host name."},
      {"aws.access.key.id", string, unset, "By default AWS_ACCESS_KEY_ID."},
      {"aws.secret.access.key", password, unset, "By default AWS_SECRET_ACCESS_KEY."},
      {"aws.session.token", password, unset, "For temporary credentials."},
      {"format.class", string, required, "The format of the files.",
       "io.confluent.connect.s3.format.json.JsonFormat,io.confluent.connect.s3.format.avro.AvroFormat"},
      {"s3.compression.type", string, "none", "Compression of JSON files.", "none,gzip"},
      {"s3.part.size", int32, "26214400", "Bytes in a part of an upload.", "", 5 << 20, 1 << 30},
      {"s3.ssea.name", string, unset, "Server-side encryption: AES256 or aws:kms."},
      {"s3.sse.kms.key.id", string, unset, "The key for aws:kms."},
      {"s3.acl.canned", string, unset, "The ACL of new objects, such as bucket-owner-full-control."},
      HW_CONNECTOR_TLS_KEYS("s3."),
      {"s3.part.retries", unused, unset, "errors.retry.timeout decides."},
      {"s3.retry.backoff.ms", unused, unset, "errors.retry.delay.max.ms decides."},
  });
}

void validate_s3(Config& config) {
  storage::validate_file_sink(config);
  for (const char* key : {"s3.bucket.name", "s3.region"}) {
    const std::string& name = config.text(key);
    if (name.empty() || name.starts_with('.') ||
        name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") != std::string::npos)
      config.reject(key, "may contain only lower-case letters, digits, dots and hyphens");
  }
  if (!config.text("store.url").empty()) web::validate_url(config, "store.url", config.text("store.url"));
  if (config.text("aws.access.key.id").empty() != config.text("aws.secret.access.key").empty())
    config.reject("aws.secret.access.key", "set both aws.access.key.id and aws.secret.access.key, or neither");
  if (config.text("s3.compression.type") != "none" && config.text("format.class").ends_with("AvroFormat"))
    config.reject("s3.compression.type", "Avro files are compressed with avro.codec");
  if (!config.text("s3.sse.kms.key.id").empty() && !config.text("s3.ssea.name").starts_with("aws:kms"))
    config.reject("s3.sse.kms.key.id", "needs s3.ssea.name=aws:kms");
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
                     .keys = s3_keys(),
                     .validate = validate_s3,
                     .start_sink = start_s3,
                     .stores_positions = true});
}

}  // namespace highwater::connect
