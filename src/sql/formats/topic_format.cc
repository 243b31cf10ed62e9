#include "sql/formats/topic_format.h"

#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <algorithm>
#include <utility>

#include "serde/plain/json_rows.h"
#include "serde/plain/rounding.h"
#include "serde/registry/reader_schema.h"
#include "sql/formats/model.h"
#include "sql/formats/schema_header.h"
#include "sql/types/conversion.h"
#include "sql/types/database_type.h"
#include "sql/types/microseconds.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

serde::Schema with_number_rules(const serde::Schema& schema, ExtraDigits digits, bool refuses_fractions) {
  using serde::Schema;
  const auto with_rules = [&](const Schema& part) { return with_number_rules(part, digits, refuses_fractions); };
  if (schema.type() == serde::Type::decimal && digits == ExtraDigits::rounded) {
    const Schema rounding = schema.with_parameter(std::string(serde::rounding_parameter), "true");
    return refuses_fractions ? rounding.with_parameter(std::string(serde::whole_parameter), "true") : rounding;
  }
  if (serde::is_integer(schema.type()) && refuses_fractions)
    return schema.with_parameter(std::string(serde::whole_parameter), "true");
  if (schema.type() == serde::Type::array) return Schema::array(with_rules(schema.element())).optional();
  if (schema.type() == serde::Type::map) return Schema::map(schema.key(), with_rules(schema.element())).optional();
  if (schema.type() != serde::Type::structure) return schema;
  std::vector<serde::Field> fields;
  for (const serde::Field& field : schema.fields()) fields.push_back({field.name, with_rules(field.schema)});
  return Schema::structure(std::move(fields)).optional();
}

class TopicCodec final : public RowCodec, public streams::HeaderCodec {
 public:
  TopicCodec(const Source& source, RecordPart part, const Columns& wanted, const RegistryPtr& registry,
             ExtraDigits digits = ExtraDigits::refused, const OnLostFraction& on_lost_fraction = {})
      : format_(source.format_of(part)),
        part_(part),
        topic_(source.topic),
        bare_(is_bare(format_)),
        holds_null_(part == RecordPart::value || source.holds_null_key()) {
    const Columns all = source.columns_of(part);
    has_columns_ = !all.empty();
    if (!has_columns_) return;
    if (has_times_as_text(format_) && std::ranges::any_of(all, contains_microseconds, &Column::type))
      for (const Column& column : wanted) text_times_.push_back({column.type, with_times_as_text(column.type)});
    for (std::size_t i = 0; i < wanted.size(); ++i)
      if (wanted[i].type.contains(TypeKind::decimal)) decimals_.emplace_back(i, wanted[i].type);
    schema_ = record_schema(source, part, all);
    serde::Schema target = select_columns(source, all, wanted);
    const auto may_lose_digits = [&](const Column& column) {
      return has_integers(column) || (digits == ExtraDigits::rounded && column.type.contains(TypeKind::decimal));
    };
    if (on_lost_fraction && format_.kind != FormatKind::kafka && std::ranges::any_of(wanted, may_lose_digits)) {
      on_lost_fraction_ = on_lost_fraction;
      cutting_.emplace_back(source, part, wanted, registry, digits);
    }
    if (digits == ExtraDigits::rounded || !cutting_.empty())
      target = with_number_rules(target, digits, !cutting_.empty());
    serde::CodecOptions options{.ignore_case = true, .lenient = true};
    if (is_protobuf(format_.kind)) options.message = format_.schema_name;
    if (uses_registry(format_.kind) && registry) {
      open_registry_codecs(source, registry, target, options);
    } else {
      open_plain_codecs(source, target, options);
    }
  }

  std::unique_ptr<Codec> clone() const override { return std::make_unique<TopicCodec>(*this); }

  std::unique_ptr<Codec> clone_reading(const streams::HeaderSpan& current) const override {
    auto copy = std::make_unique<TopicCodec>(*this);
    copy->headers_ = &current;
    return copy;
  }

  // The format KAFKA can pass the bytes on as they are.
  bool replaces_header(std::string_view name) const override {
    return format_.kind != FormatKind::kafka && name == schema_header_name(serde_part(part_));
  }

  streams::Result<bool> encode(const void* object, std::string& out) override {
    const Row& row = row_at(object);
    if (!has_columns_ || (row.size() == 1 && row[0].is_null() && (bare_ || !holds_null_))) return false;
    if (!encoder_) return codec_error(encoder_.error());
    if (const auto written = write(text_times_.empty() && decimals_.empty() ? row : as_written(row), out); !written)
      return codec_error(written.error());
    return true;
  }

  streams::Result<bool> decode(std::string_view bytes, void* object) override {
    Row& row = *static_cast<Row*>(object);
    if (cutting_.empty()) return read(bytes, row);
    cutting_[0].headers_ = headers_;
    if (!on_lost_fraction_) return cutting_[0].read(bytes, row);
    streams::Result<bool> whole = read(bytes, row);
    if (whole || whole.error().kind == streams::Error::Kind::unreachable) return whole;
    streams::Result<bool> cut = cutting_[0].read(bytes, row);
    if (cut)
      std::exchange(on_lost_fraction_, {})(
          fmt::format("A number in topic '{}' has lost its fraction ({}). To keep it, declare a DOUBLE or a DECIMAL "
                      "with more digits.",
                      topic_, whole.error().text));
    return cut;
  }

 private:
  streams::Result<bool> read(std::string_view bytes, Row& row) {
    row.resize(positions_.size());
    if (!has_columns_) return part_ == RecordPart::value;
    if (!decoder_) return codec_error(decoder_.error());
    if (format_.kind == FormatKind::json) bytes = without_schema_id(bytes);
    if (json_reader_ && json_reader_->read(bytes, row)) return complete(row);
    serde::Result<Value> value = registry_ ? decode_with_registry(bytes) : (*decoder_)->decode(bytes);
    if (!value) return codec_error(value.error());
    if (value->is_null()) return false;
    const std::span<Value> fields = bare_ ? std::span(&*value, 1) : value->mutable_items();
    for (std::size_t i = 0; i < row.size(); ++i) row[i] = std::move(fields[positions_[i]]);
    return complete(row);
  }

  // Returns whether it is a row.
  streams::Result<bool> complete(Row& row) const {
    for (std::size_t i = 0; i < text_times_.size(); ++i) {
      const auto& [type, written] = text_times_[i];
      if (type == written) continue;
      Result<Value> value = convert(row[i], written, type, Conversion::cast);
      if (!value) return bad_record(value.error().text);
      row[i] = std::move(*value);
    }
    return holds_null_ || row.size() > 1 || !row[0].is_null();
  }

  const Row& as_written(const Row& row) {
    written_ = row;
    for (const auto& [i, type] : decimals_) written_[i] = with_full_scales(std::move(written_[i]), type);
    for (std::size_t i = 0; i < text_times_.size(); ++i)
      written_[i] = with_times_as_text(std::move(written_[i]), text_times_[i].first);
    return written_;
  }

  serde::Result<void> write(const Row& row, std::string& out) {
    if (json_writer_ && row.size() == schema_.fields().size()) return json_writer_->write(row, out);
    const Value& value = bare_ ? row[0] : as_struct(row);
    return serializer_ ? serializer_->serialize(topic_, schema_, value, out) : (*encoder_)->encode(value, out);
  }

  // Waits for the first record, since the registry may be unreachable before.
  serde::Result<void> open_deserializer() {
    if (search_.format != serde::Format::json_schema) {
      HW_ASSIGN(reading_.reader, serde::find_reader_schema(*registry_, search_));
    }
    deserializer_.emplace(registry_, reading_);
    return {};
  }

  serde::Result<Value> decode_with_registry(std::string_view bytes) {
    if (!deserializer_) HW_TRY(open_deserializer());
    const serde::RecordPart part = serde_part(part_);
    return deserializer_->decode(bytes, headers_ != nullptr ? schema_header(*headers_, part) : "", {topic_, part});
  }

  // Returns the schema to decode into. DELIMITED goes by position, so there the other columns stay without a type.
  serde::Schema select_columns(const Source& source, const Columns& all, const Columns& wanted) {
    Columns target;
    for (const Column& column : all) {
      if (positions_.size() < wanted.size() && wanted[positions_.size()].name == column.name) {
        positions_.push_back(target.size());
        target.push_back(column);
      } else if (format_.kind == FormatKind::delimited) {
        target.push_back({column.name});
      }
    }
    return record_schema(source, part_, bare_ ? all : target).optional();
  }

  void open_registry_codecs(const Source& source, const RegistryPtr& registry, const serde::Schema& target,
                            const serde::CodecOptions& options) {
    const serde::Format format = schema_format(format_.kind);
    const serde::TranslationOptions translation = translation_options(source, part_);
    serializer_.emplace(registry, serde::SerializerOptions{.format = format,
                                                           .part = serde_part(part_),
                                                           .schema_id = format_.schema_id,
                                                           .translation = translation,
                                                           .codec = options});
    registry_ = registry;
    reading_ = {.target = target, .format = format, .translation = translation, .codec = options};
    search_ = {source.subject(part_), format, format_.schema_id, schema_, translation};
  }

  void open_plain_codecs(const Source& source, const serde::Schema& target, const serde::CodecOptions& options) {
    if (format_.kind == FormatKind::kafka) {
      encoder_ = serde::primitive_encoder(schema_.type());
      decoder_ = serde::primitive_decoder(schema_.type());
    } else if (format_.kind == FormatKind::delimited) {
      encoder_ = serde::delimited_encoder(schema_, {&format_.delimiter, 1});
      decoder_ = serde::delimited_decoder(target, {&format_.delimiter, 1});
    } else if (format_.kind == FormatKind::json) {
      encoder_ = serde::json_encoder(schema_);
      decoder_ = serde::json_decoder(target, options);
      if (!bare_) json_writer_ = std::make_shared<serde::JsonRowWriter>(schema_);
      if (!bare_ && serde::JsonRowReader::supports(target)) json_reader_.emplace(target, options);
    } else {
      const serde::Error no_registry{serde::Error::Kind::unreachable,
                                     "ksql.schema.registry.url is not set on this server"};
      const auto schema =
          format_.kind == FormatKind::protobuf_nosr ? generate_schema(source, part_) : std::unexpected(no_registry);
      encoder_ = schema ? (*schema)->encoder(schema_) : std::unexpected(schema.error());
      decoder_ = schema ? (*schema)->decoder(target) : std::unexpected(schema.error());
    }
  }

  const Value& as_struct(const Row& row) {
    if (scratch_.size() != row.size()) scratch_ = Value::container(serde::Type::structure, row.size());
    const std::span<Value> fields = scratch_.mutable_items();
    for (std::size_t i = 0; i < row.size(); ++i) fields[i] = row[i];
    return scratch_;
  }

  DataFormat format_;
  RecordPart part_;
  std::string topic_;
  bool bare_;
  bool holds_null_;  // a single NULL is a row, not a missing one
  bool has_columns_ = false;
  serde::Schema schema_;
  std::vector<std::size_t> positions_;  // of the wanted columns in a decoded record
  serde::Result<serde::EncoderPtr> encoder_;
  serde::Result<serde::DecoderPtr> decoder_;
  std::shared_ptr<const serde::JsonRowWriter> json_writer_;
  std::optional<serde::JsonRowReader> json_reader_;
  std::optional<serde::Serializer> serializer_;
  RegistryPtr registry_;  // null unless the format needs it
  serde::ReaderSearch search_;
  serde::DeserializerOptions reading_;
  std::optional<serde::Deserializer> deserializer_;
  const streams::HeaderSpan* headers_ = nullptr;  // of the record that is being decoded
  Value scratch_;
  // If the format has a time as text: the type of each wanted column, and the one in which it is written.
  std::vector<std::pair<Type, Type>> text_times_;
  std::vector<std::pair<std::size_t, Type>> decimals_;  // the wanted columns that have any
  Row written_;
  std::vector<TopicCodec> cutting_;  // if this codec refuses fractions: the one that does not
  OnLostFraction on_lost_fraction_;  // until it was called
};

}  // namespace

streams::Format topic_format(const Source& source, const RegistryPtr& registry, const Columns* decoded,
                             ExtraDigits digits, const OnLostFraction& on_lost_fraction) {
  const Columns values = decoded != nullptr ? *decoded : source.columns_of(RecordPart::value);
  return with_window(
      {streams::make_header_codec<TopicCodec>(source, RecordPart::key, source.columns_of(RecordPart::key), registry),
       streams::make_header_codec<TopicCodec>(source, RecordPart::value, values, registry, digits, on_lost_fraction)},
      source.window);
}

std::unexpected<streams::Error> codec_error(const serde::Error& error) {
  if (!error.is_retriable()) return bad_record(error.text);
  return std::unexpected(streams::Error{.kind = streams::Error::Kind::unreachable, .text = error.text});
}

streams::Format with_window(streams::Format format, const std::optional<SourceWindow>& window) {
  if (!window) return format;
  format.window = window->kind == WindowKind::session ? streams::KeyWindow::session : streams::KeyWindow::time;
  format.window_size = streams::Milliseconds(window->size);
  return format;
}

}  // namespace highwater::sql
