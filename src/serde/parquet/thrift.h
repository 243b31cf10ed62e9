// Writes Thrift's compact protocol, in which Parquet has its page headers and its footer.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace highwater::serde::parquet {

inline void append_varint(std::string& out, std::uint64_t number) {
  for (; number >= 0x80; number >>= 7) out += static_cast<char>(number | 0x80);
  out += static_cast<char>(number);
}

// The fields of one struct. Each id exceeds the one before it by 1 to 15. The destructor ends the struct.
class ThriftStruct {
 public:
  enum class Type : std::uint8_t { yes = 1, no = 2, i8 = 3, i32 = 5, i64 = 6, binary = 8, list = 9, structure = 12 };

  explicit ThriftStruct(std::string& out) : out_(out) {}
  ThriftStruct(const ThriftStruct&) = delete;
  ThriftStruct& operator=(const ThriftStruct&) = delete;
  ~ThriftStruct() { out_ += '\0'; }

  // `truth` is Type::yes or Type::no.
  void boolean(int id, Type truth) { begin_field(id, truth); }
  void i8(int id, int number);
  void i32(int id, std::int64_t number);
  void i64(int id, std::int64_t number);
  void binary(int id, std::string_view bytes);
  // The result must end before the next field of this struct.
  ThriftStruct structure(int id);

  // The elements follow, each written with one of the next four.
  void list(int id, Type element, std::size_t count);
  void integer_element(std::int64_t number);
  void binary_element(std::string_view bytes);
  ThriftStruct struct_element() { return ThriftStruct(out_); }
  void encoded_elements(std::string_view bytes) { out_ += bytes; }

 private:
  void begin_field(int id, Type type);

  std::string& out_;
  int last_id_ = 0;
};

}  // namespace highwater::serde::parquet
