// The JSON reader of the tools. Every error, of syntax or of content, names the file, line and column. A byte order
// mark is accepted. Prose after the document is ignored with a warning; more JSON there is an error.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "toolkit/framework/refusal.h"

namespace highwater::tools {

struct JsonValue {
  enum class Type : std::uint8_t { other, integer, string, array, object };
  Type type = Type::other;
  std::size_t position = 0;  // of its first byte
  std::string key;           // for a member of an object
  std::string text;          // of a string or an integer
  std::vector<JsonValue> children;

  // Null if there is no such member.
  const JsonValue* find(std::string_view name) const;
};

// The accessors record the first error and return an empty value, so a caller reads on and checks status() once.
class JsonFile {
 public:
  static constexpr std::size_t text_bytes_max = 32'767;  // the longest string of Kafka's protocol
  static constexpr std::size_t depth_max = 64;
  static constexpr std::size_t values_max = 5'000'000;

  // The document must be an object. `path` is for error messages.
  static Outcome<JsonFile> parse(std::string_view bytes, std::string_view path);

  const JsonValue& root() const { return root_; }
  const JsonValue& field(const JsonValue& object, std::string_view name);
  std::span<const JsonValue> list(const JsonValue& value);
  std::string text(const JsonValue& value);
  std::int32_t int32(const JsonValue& value);
  std::int64_t int64(const JsonValue& value);
  // The optional "version" of the files that Kafka's tools read must be 1.
  void check_version();
  // Refuses any other member. Under a kafka-* name it only warns, once, because Apache's tools ignore such members.
  void check_members(const JsonValue& object, std::initializer_list<std::string_view> known);

  const Outcome<void>& status() const { return status_; }

 private:
  std::string place(std::size_t position) const;
  void refuse(std::size_t position, std::string_view cause);
  bool expect(const JsonValue& value, JsonValue::Type type, std::string_view description);
  template <class Number>
  Number number(const JsonValue& value);

  std::string path_;
  std::string source_;
  JsonValue root_;
  JsonValue missing_;
  Outcome<void> status_;
  bool has_warned_of_member_ = false;
};

}  // namespace highwater::tools
