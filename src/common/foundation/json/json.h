// A JSON document for configurations, schemas and HTTP bodies. The parser is nlohmann-json's. Unlike that library's
// document type, this one keeps every digit of a number, never throws, limits nesting and is cheap to compile.
//
//   auto body = Json::parse(text);
//   std::optional<std::int64_t> id = (*body)["schema"]["id"].as_int();  // a missing member reads as null
//   Json reply = Json::object({{"id", 7}, {"tags", Json::array({"a", "b"})}});
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater {

class Json {
 public:
  enum class Kind : std::uint8_t { null, boolean, number, string, array, object };
  struct Member;
  struct ParseOptions {
    std::size_t max_depth = 256;
    std::size_t max_values = 2'000'000;
    bool allow_comments = false;
  };

  Json();
  Json(std::nullptr_t);
  Json(const char* text);
  Json(std::string_view text);
  Json(std::string text);
  // NaN and the infinities become null.
  Json(double value);
  template <std::integral T>
  Json(T value) : Json() {
    if constexpr (std::same_as<T, bool>) {
      assign(Kind::boolean, value ? "true" : "false");
    } else if constexpr (std::signed_integral<T>) {
      assign(std::int64_t{value});
    } else {
      assign(std::uint64_t{value});
    }
  }
  Json(const Json& other);
  Json(Json&& other) noexcept;
  Json& operator=(Json other) noexcept;
  ~Json();

  // The elements of these lists are copied: add large ones with push() and add().
  static Json array(std::initializer_list<Json> items = {});
  static Json object(std::initializer_list<Member> members);
  static Json object();
  // `digits` must be a JSON number, such as 10.50.
  static Json number(std::string_view digits);

  // An error names line and column and quotes no input. A byte order mark is skipped. Of duplicate keys, the last value
  // counts. Numbers beyond the range of a double are refused.
  static Result<Json> parse(std::string_view text);
  static Result<Json> parse(std::string_view text, const ParseOptions& options);

  Kind kind() const { return kind_; }
  bool is_null() const { return kind_ == Kind::null; }
  bool is_bool() const { return kind_ == Kind::boolean; }
  bool is_number() const { return kind_ == Kind::number; }
  bool is_string() const { return kind_ == Kind::string; }
  bool is_array() const { return kind_ == Kind::array; }
  bool is_object() const { return kind_ == Kind::object; }

  // Each returns nothing for another kind.
  std::optional<bool> as_bool() const;
  std::optional<std::int64_t> as_int() const;  // also nothing with a fraction or an exponent, or out of range
  std::optional<double> as_double() const;
  std::optional<std::string_view> as_string() const;
  // The content of a string, the digits of a number, "true" or "false"; otherwise empty.
  const std::string& text() const { return text_; }

  // Empty for another kind. Members keep their order.
  std::span<const Json> items() const;
  std::span<Json> items();
  std::span<const Member> members() const;
  std::span<Member> members();
  std::size_t size() const;

  // Lookups are linear: index members() before joining two large objects.
  const Json* find(std::string_view key) const;
  Json* find(std::string_view key);
  bool contains(std::string_view key) const { return find(key) != nullptr; }
  const Json& operator[](std::string_view key) const;
  const Json& at(std::size_t index) const;  // null beyond the end

  // These replace a value of another kind with an empty array or object first, and return the stored value.
  Json& push(Json item);
  Json& set(std::string_view key, Json value);
  Json& add(std::string_view key, Json value);  // constant time: the key must be new
  bool erase(std::string_view key);

  std::string dump() const;
  std::string dump_indented() const;
  void dump_to(std::string& out) const;

  // Ignores the order of members. Numbers are compared as written: 1 differs from 1.0.
  bool operator==(const Json& other) const;

 private:
  void assign(Kind kind, const char* text);
  void assign(std::int64_t value);
  void assign(std::uint64_t value);

  Kind kind_ = Kind::null;
  std::string text_;
  std::vector<Json> items_;
  std::vector<Member> members_;
};

struct Json::Member {
  std::string key;
  Json value;
};

// Appends `text` quoted and escaped. Bytes that are not UTF-8 become U+FFFD.
void append_json_string(std::string& out, std::string_view text);

}  // namespace highwater
