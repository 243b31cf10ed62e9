#include "services/connectors/storage/file_encoder.h"

#include "foundation/compress/compressor.h"
#include "services/connect/api/value_text.h"
#include "services/connectors/storage/projection.h"

namespace highwater::connect::storage {
namespace {

// A file is a series of gzip members, so that open files hold no compressor.
constexpr std::size_t gzip_member_bytes = 1 << 20;

using Kind = FileFormat::Kind;

Kind kind_of(std::string_view format_class) {
  if (format_class.ends_with(".AvroFormat")) return Kind::avro;
  if (format_class.ends_with(".StringFormat")) return Kind::text;
  return format_class.ends_with(".ByteArrayFormat") ? Kind::bytes : Kind::json;
}

}  // namespace

FileFormat::FileFormat(const Config& config)
    : kind(kind_of(config.text("format.class"))),
      is_gzip(config.text("s3.compression.type") == "gzip"),
      compatibility(config.text("schema.compatibility")),
      bytes_extension(config.text("format.bytearray.extension")),
      bytes_separator(config.text("format.bytearray.separator")),
      codec(serde::avro::parse_file_codec(config.text("avro.codec")).value_or(serde::avro::FileCodec::null)),
      translation{.connect_metadata = config.flag("connect.meta.data"),
                  .qualified_branches = config.flag("enhanced.avro.schema.support"),
                  .scrub_names = config.flag("scrub.invalid.names")},
      json{.decimals_as_base64 = config.text("json.decimal.format") == "BASE64"} {}

std::string FileFormat::extension() const {
  if (kind == Kind::avro) return "avro";
  const std::string plain = kind == Kind::bytes ? bytes_extension.substr(1) : kind == Kind::text ? "txt" : "json";
  return is_gzip ? plain + ".gz" : plain;
}

Result<FileEncoder> FileEncoder::create(const FileFormat& format, const Schema& schema) {
  FileEncoder encoder;
  encoder.format_ = &format;
  encoder.schema_ = schema;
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
  if (avro_) {
    const auto appended = avro_->append(value.value, output_);
    return appended ? Result<void>() : failure(appended.error().text);
  }
  std::string& out = format_->is_gzip ? lines_ : output_;
  const std::size_t size = out.size();
  if (auto appended = append_line(value.schema, value.value, out); !appended) {
    out.resize(size);
    return appended;
  }
  if (lines_.size() >= gzip_member_bytes) flush();
  return {};
}

void FileEncoder::flush() {
  if (avro_) avro_->flush(output_);
  if (lines_.empty()) return;
  const auto member = compress::compress_all(compress::Codec::gzip, as_bytes(lines_));
  output_.append(member.begin(), member.end());
  lines_.clear();
}

}  // namespace highwater::connect::storage
