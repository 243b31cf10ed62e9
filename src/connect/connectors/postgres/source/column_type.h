// PostgreSQL's types as Debezium's schemas, and its text output as their values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "connect/connectors/capture/semantic_types.h"

namespace highwater::connect::postgres_source {

// With domains resolved. For an array, that of the elements.
struct TypeInfo {
  std::string name;  // pg_type.typname
  std::int32_t modifier = -1;
  bool is_array = false;
  bool is_enum = false;
  std::string labels;   // of an enum, separated by commas
  int money_scale = 2;  // digits of the fraction in the server's lc_monetary
  bool is_domain = false;

  // As in pg_type: _int4 for an array.
  std::string full_name() const { return is_array ? "_" + name : name; }
};

struct TypeOptions {
  capture::TypeModes modes;
  capture::Times times = capture::Times::by_modes;
  bool has_text_intervals = false;
  bool has_hstore_maps = false;
  int money_digits = 2;
  bool includes_unknown = false;
  bool knows_extensions = true;  // the types of pgvector and PostGIS, and isbn
  bool keeps_scales = false;     // of a numeric without a declared one, whose last zeros Debezium removes
  std::string placeholder;
};

class ColumnType {
 public:
  // Nothing for a type that is left out.
  static std::optional<ColumnType> find(const TypeInfo& info, const TypeOptions& options);
  // PostgreSQL's own text, as a string or bytes. The schema names the type.
  static ColumnType verbatim(const TypeInfo& info, Type type);

  Schema schema() const { return is_array_ ? Schema::array(scalar_.optional()) : scalar_; }
  // Nothing if the schema cannot hold it.
  std::optional<Value> parse(std::string_view text) const { return is_array_ ? parse_array(text) : parse_scalar(text); }
  // Whether parse() leaves out a part of some values, and of this one.
  bool may_lose() const { return form_ == Form::zoned_time || is_lossy_; }
  bool loses(std::string_view text) const;
  // For a required column that the old row of a delete lacks.
  Value zero() const;
  // Whether it holds one string of characters, or of bytes, that may be replaced or cut.
  bool is_plain() const {
    return !is_array_ && ((form_ == Form::text && scalar_.name().empty()) ||
                          (form_ == Form::binary && scalar_.type() == Type::bytes));
  }
  // From a column's default expression; null if it has none that a schema can show.
  Value default_value(std::string_view expression) const;
  // As keys of the first format have it: every computed default is the type's zero.
  Value first_key_default(std::string_view expression) const;
  bool is_hstore_text() const { return form_ == Form::hstore && !is_array_ && scalar_.type() == Type::string; }

  enum class Form : std::uint8_t {
    text,
    verbatim,
    boolean,
    integer,
    floating,
    decimal,
    variable_decimal,
    number_text,
    binary,
    bits,
    point,
    hstore,
    vector,
    sparse_vector,
    geometry,
    date,
    time,
    timestamp,
    zoned_time,
    zoned_timestamp,
    interval,
  };

 private:
  ColumnType(Form form, Schema scalar, std::int64_t unit = 1) : form_(form), scalar_(std::move(scalar)), unit_(unit) {}

  static std::optional<ColumnType> find_scalar(const TypeInfo& info, const TypeOptions& options);
  static std::optional<ColumnType> find_temporal(const TypeInfo& info, const TypeOptions& options);
  static std::optional<ColumnType> find_extension(const std::string& name);
  static ColumnType find_numeric(std::int32_t modifier, const TypeOptions& options);
  static ColumnType find_binary(const TypeOptions& options);
  std::optional<Value> parse_scalar(std::string_view text) const;
  std::optional<Value> parse_number(std::string_view text) const;
  std::optional<Value> parse_binary(std::string_view text) const;
  std::optional<Value> parse_temporal(std::string_view text) const;
  std::optional<Value> parse_in_times(std::string_view text) const;
  std::optional<Value> parse_array(std::string_view text) const;

  Form form_;
  Schema scalar_;
  std::int64_t unit_;         // microseconds in a unit of a time; digits of the fraction of a zoned one
  std::optional<int> scale_;  // of a decimal
  bool keeps_scale_ = false;
  std::optional<int> money_scale_;  // of the text, if it is money
  capture::BinaryMode binary_mode_ = capture::BinaryMode::bytes;
  bool is_array_ = false;
  bool is_lossy_ = false;      // an interval as a number, or a varbit
  bool has_defaults_ = false;  // Debezium converts those of the type
  capture::Times times_ = capture::Times::by_modes;
};

// Adds the parameters of Debezium's column.propagate.source.type.
Schema with_source_type(const Schema& schema, const TypeInfo& info);

}  // namespace highwater::connect::postgres_source
