#include "connect/connectors/files/writer/file_encoder.h"

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/compress/compressor.h"
#include "connect/api/value_text.h"
#include "connect/connectors/files/writer/projection.h"
#include "serde/plain/field_index.h"

namespace highwater::connect::storage {
namespace {

// A file is a series of gzip members, so that open files hold no compressor.
constexpr std::size_t gzip_member_bytes = 1 << 20;

using Kind = FileFormat::Kind;

Kind kind_of(std::string_view format_class) {
  if (format_class.ends_with(".AvroFormat")) return Kind::avro;
  if (format_class.ends_with(".ParquetFormat")) return Kind::parquet;
  if (format_class.ends_with(".StringFormat")) return Kind::text;
  return format_class.ends_with(".ByteArrayFormat") ? Kind::bytes : Kind::json;
}

struct ParquetCodec {
  std::string_view name;
  serde::parquet::Codec codec;
  std::string_view s3_extension;
};

constexpr ParquetCodec parquet_codecs[] = {{"none", serde::parquet::Codec::uncompressed, "parquet"},
                                           {"uncompressed", serde::parquet::Codec::uncompressed, "parquet"},
                                           {"snappy", serde::parquet::Codec::snappy, "snappy.parquet"},
                                           {"gzip", serde::parquet::Codec::gzip, "gz.parquet"},
                                           {"zstd", serde::parquet::Codec::zstd, "zstd.parquet"}};

std::optional<serde::parquet::Codec> parquet_codec_of(const Config& config) {
  for (const ParquetCodec& known : parquet_codecs)
    if (serde::equal_ignoring_case(config.text("parquet.codec"), known.name)) return known.codec;
  return std::nullopt;
}

}  // namespace

// Other formats have always accepted any value of the key.
void validate_file_format(Config& config) {
  if (kind_of(config.text("format.class")) == Kind::parquet && !parquet_codec_of(config))
    config.reject("parquet.codec", "must be none, snappy, gzip or zstd");
}

FileFormat::FileFormat(const Config& config)
    : kind(kind_of(config.text("format.class"))),
      is_gzip(config.text("s3.compression.type") == "gzip" || config.text("gcs.compression.type") == "gzip" ||
              config.text("az.compression.type") == "gzip"),
      is_for_hdfs(config.text("format.class").starts_with("io.confluent.connect.hdfs.")),
      compatibility(config.text("schema.compatibility")),
      bytes_extension(config.text("format.bytearray.extension")),
      bytes_separator(config.text("format.bytearray.separator")),
      codec(serde::avro::parse_file_codec(config.text("avro.codec")).value_or(serde::avro::FileCodec::null)),
      translation{.connect_metadata = config.flag("connect.meta.data"),
                  .qualified_branches = config.flag("enhanced.avro.schema.support"),
                  .scrub_names = config.flag("scrub.invalid.names")},
      json{.decimals_as_base64 = config.text("json.decimal.format") == "BASE64"},
      parquet{.codec = parquet_codec_of(config).value_or(serde::parquet::Codec::snappy),
              .translation = translation,
              .allows_optional_map_keys = config.flag("allow.optional.map.keys")} {}

std::string FileFormat::extension() const {
  if (kind == Kind::avro) return "avro";
  if (kind == Kind::parquet) {
    if (is_for_hdfs) return "parquet";
    return std::string(std::ranges::find(parquet_codecs, parquet.codec, &ParquetCodec::codec)->s3_extension);
  }
  const std::string plain = kind == Kind::bytes ? bytes_extension.substr(1) : kind == Kind::text ? "txt" : "json";
  return is_gzip ? plain + ".gz" : plain;
}

Result<FileEncoder> FileEncoder::create(const FileFormat& format, const Schema& schema) {
  FileEncoder encoder;
  encoder.format_ = &format;
  encoder.schema_ = schema;
  if (format.kind == Kind::parquet) {
    if (!format.parquet_layout || format.parquet_layout->schema() != schema) {
      HW_ASSIGN(format.parquet_layout, ParquetLayout::create(schema, format.parquet));
    }
    encoder.layout_ = format.parquet_layout;
    encoder.parquet_ = encoder.layout_->open_writer();
  }
  if (format.kind != Kind::avro) return encoder;
  if (!schema) return failure("an Avro file needs values with a schema");
  auto writer = serde::avro::ContainerWriter::create(schema.with_optional(false), format.codec, format.translation);
  if (!writer) return failure(writer.error().text);
  encoder.avro_ = std::move(*writer);
  return encoder;
}

bool FileEncoder::projects(const Schema& schema) const {
  const std::string& compatibility = format_->compatibility;
  if (!schema || compatibility.empty() || compatibility == "NONE") return false;
  if (schema == projected_) return true;
  // Files move on to the newest version or, with FORWARD, to the oldest.
  if (const auto version = schema.version(), own = schema_.version(); version && own)
    if (compatibility == "FORWARD" ? *version < *own : *version > *own) return false;
  if (!can_project(schema, schema_)) return false;
  projected_ = schema;
  return true;
}

Result<void> FileEncoder::append_line(const Schema& schema, const Value& value, std::string& out) {
  if (format_->kind == Kind::bytes) {
    if (value.type() != Type::bytes) return failure("ByteArrayFormat needs bytes; use ByteArrayConverter for values");
    out.append(value.as_string()).append(format_->bytes_separator);
    return {};
  }
  if (format_->kind == Kind::text) {
    append_java_text(out, value, schema);
  } else {
    if (!json_ || schema != schema_) {
      schema_ = schema;
      projected_ = {};
      json_ = serde::json_encoder(schema_, schema_ ? format_->json : serde::CodecOptions());
    }
    if (const auto encoded = json_->encode(value, out); !encoded) return failure(encoded.error().text);
  }
  out += '\n';
  return {};
}

Result<void> FileEncoder::append(const TypedValue& value) {
  if (value.schema != schema_ && projects(value.schema))
    return append({schema_, project(value.value, value.schema, schema_)});
  if (avro_ || parquet_) {
    const auto appended =
        avro_ ? avro_->append(value.value, output_) : parquet_->append(layout_->row_of(value.value), output_);
    return appended ? Result<void>() : failure(appended.error().text);
  }
  std::string& out = format_->is_gzip ? lines_ : output_;
  const std::size_t size = out.size();
  if (auto appended = append_line(value.schema, value.value, out); !appended) {
    out.resize(size);
    return appended;
  }
  if (lines_.size() >= gzip_member_bytes) compress_lines();
  return {};
}

void FileEncoder::finish() {
  if (avro_) avro_->flush(output_);
  if (parquet_) parquet_->finish(output_);
  parquet_.reset();
  compress_lines();
}

std::size_t FileEncoder::memory_bytes() const {
  return output_.size() + lines_.size() + (avro_ ? avro_->buffered_bytes() : 0) +
         (parquet_ ? parquet_->buffered_bytes() + parquet_->footer_bytes() : 0);
}

void FileEncoder::compress_lines() {
  if (lines_.empty()) return;
  const auto member = compress::compress_all(compress::Codec::gzip, as_bytes(lines_));
  output_.append(member.begin(), member.end());
  lines_.clear();
}

}  // namespace highwater::connect::storage
