#include "serde/parquet/thrift.h"

#include <utility>

#include "common/foundation/base/check.h"

namespace highwater::serde::parquet {

void ThriftStruct::begin_field(int id, Type type) {
  const int delta = id - std::exchange(last_id_, id);
  HW_CHECK(delta >= 1 && delta <= 15);
  out_ += static_cast<char>(delta << 4 | std::to_underlying(type));
}

void ThriftStruct::i8(int id, int number) {
  begin_field(id, Type::i8);
  out_ += static_cast<char>(number);
}

void ThriftStruct::i32(int id, std::int64_t number) {
  HW_CHECK(std::in_range<std::int32_t>(number));
  begin_field(id, Type::i32);
  integer_element(number);
}

void ThriftStruct::i64(int id, std::int64_t number) {
  begin_field(id, Type::i64);
  integer_element(number);
}

void ThriftStruct::binary(int id, std::string_view bytes) {
  begin_field(id, Type::binary);
  binary_element(bytes);
}

ThriftStruct ThriftStruct::structure(int id) {
  begin_field(id, Type::structure);
  return ThriftStruct(out_);
}

void ThriftStruct::list(int id, Type element, std::size_t count) {
  constexpr std::size_t long_form = 15;
  begin_field(id, Type::list);
  out_ += static_cast<char>((count < long_form ? count : long_form) << 4 | std::to_underlying(element));
  if (count >= long_form) append_varint(out_, count);
}

void ThriftStruct::integer_element(std::int64_t number) {
  append_varint(out_, static_cast<std::uint64_t>(number) << 1 ^ static_cast<std::uint64_t>(number >> 63));
}

void ThriftStruct::binary_element(std::string_view bytes) {
  append_varint(out_, bytes.size());
  out_ += bytes;
}

}  // namespace highwater::serde::parquet
