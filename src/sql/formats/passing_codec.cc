#include "sql/formats/passing_codec.h"

#include <algorithm>
#include <memory>

#include "serde/plain/json_rows.h"
#include "sql/formats/model.h"
#include "sql/formats/schema_header.h"
#include "sql/types/microseconds.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

// Decoding JSON reads no header.
class PassingCodec final : public RowCodec, public streams::HeaderCodec {
 public:
  PassingCodec(const streams::Codec& usual, const PassThrough& passed)
      : usual_(usual.clone()),
        verifier_(record_schema({.kind = FormatKind::json}, passed.columns), {.ignore_case = true, .lenient = true},
                  passed.is_read),
        width_(passed.columns.size()),
        carrier_(passed.carrier) {}
  PassingCodec(const PassingCodec& other)
      : RowCodec(other),
        HeaderCodec(other),
        usual_(other.usual_->clone()),
        verifier_(other.verifier_),
        width_(other.width_),
        carrier_(other.carrier_) {}

  std::unique_ptr<Codec> clone() const override { return std::make_unique<PassingCodec>(*this); }
  std::unique_ptr<Codec> clone_reading(const streams::HeaderSpan&) const override { return clone(); }
  bool replaces_header(std::string_view name) const override {
    return name == schema_header_name(serde::RecordPart::value);
  }

  streams::Result<bool> encode(const void* object, std::string& out) override {
    const Value& carried = row_at(object)[carrier_];
    if (carried.type() != serde::Type::bytes) return usual_->encode(object, out);
    out += carried.as_string();
    return true;
  }

  streams::Result<bool> decode(std::string_view bytes, void* object) override {
    Row& row = *static_cast<Row*>(object);
    row.resize(width_);
    if (!verifier_.read(bytes, row)) return usual_->decode(bytes, object);
    row[carrier_] = Value::bytes(bytes);
    return true;
  }

 private:
  std::unique_ptr<Codec> usual_;
  serde::JsonRowVerifier verifier_;
  std::size_t width_;
  std::size_t carrier_;
};

}  // namespace

bool supports_pass_through(const Source& source) {
  const DataFormat& format = source.value_format;
  return format.kind == FormatKind::json && !is_bare(format) &&
         std::ranges::none_of(source.columns, contains_microseconds, &Column::type) &&
         std::ranges::none_of(source.columns, contains_varying_scale, &Column::type) &&
         serde::JsonRowReader::supports(record_schema(format, source.columns_of(RecordPart::value)));
}

streams::Format with_pass_through(streams::Format format, const std::optional<PassThrough>& passed) {
  if (passed) format.value = streams::make_header_codec<PassingCodec>(*format.value, *passed);
  return format;
}

}  // namespace highwater::sql
