#include "common/foundation/json/json.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <map>
#include <system_error>
#include <utility>

namespace highwater {
namespace {

const Json& missing_value() {
  static const Json null;
  return null;
}

}  // namespace

Json::Json() = default;
Json::Json(std::nullptr_t) {}
Json::Json(const char* text) : kind_(Kind::string), text_(text) {}
Json::Json(std::string_view text) : kind_(Kind::string), text_(text) {}
Json::Json(std::string text) : kind_(Kind::string), text_(std::move(text)) {}
Json::Json(const Json& other) = default;
Json::Json(Json&& other) noexcept = default;
Json::~Json() = default;

Json::Json(double value) {
  if (!std::isfinite(value)) return;
  kind_ = Kind::number;
  text_ = fmt::format("{}", value);
  if (text_.find_first_of(".e") == std::string::npos) text_ += ".0";
}

// By value, so that a document can be assigned a part of itself.
Json& Json::operator=(Json other) noexcept {
  kind_ = other.kind_;
  text_.swap(other.text_);
  items_.swap(other.items_);
  members_.swap(other.members_);
  return *this;
}

void Json::assign(Kind kind, const char* text) {
  kind_ = kind;
  text_ = text;
}
void Json::assign(std::int64_t value) { assign(Kind::number, fmt::format_int(value).c_str()); }
void Json::assign(std::uint64_t value) { assign(Kind::number, fmt::format_int(value).c_str()); }

Json Json::array(std::initializer_list<Json> items) {
  Json result;
  result.kind_ = Kind::array;
  result.items_ = items;
  return result;
}

Json Json::object() {
  Json result;
  result.kind_ = Kind::object;
  return result;
}

Json Json::object(std::initializer_list<Member> members) {
  Json result = object();
  result.members_ = members;
  return result;
}

Json Json::number(std::string_view digits) {
  Json result(digits);
  result.kind_ = Kind::number;
  return result;
}

std::optional<bool> Json::as_bool() const {
  if (!is_bool()) return std::nullopt;
  return text_ == "true";
}

std::optional<std::int64_t> Json::as_int() const {
  if (!is_number()) return std::nullopt;
  std::int64_t value = 0;
  const char* end = text_.data() + text_.size();
  const auto read = std::from_chars(text_.data(), end, value);
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  return value;
}

std::optional<double> Json::as_double() const {
  if (!is_number()) return std::nullopt;
  double value = 0;
  if (std::from_chars(text_.data(), text_.data() + text_.size(), value).ec == std::errc()) return value;
  return std::strtod(text_.c_str(), nullptr);  // rounds what is out of range
}

std::optional<std::string_view> Json::as_string() const {
  if (!is_string()) return std::nullopt;
  return text_;
}

std::span<const Json> Json::items() const { return items_; }
std::span<Json> Json::items() { return items_; }
std::span<const Json::Member> Json::members() const { return members_; }
std::span<Json::Member> Json::members() { return members_; }
std::size_t Json::size() const { return items_.size() + members_.size(); }

const Json* Json::find(std::string_view key) const {
  for (const Member& member : members_) {
    if (member.key == key) return &member.value;
  }
  return nullptr;
}

Json* Json::find(std::string_view key) { return const_cast<Json*>(std::as_const(*this).find(key)); }

const Json& Json::operator[](std::string_view key) const {
  const Json* found = find(key);
  return found != nullptr ? *found : missing_value();
}

const Json& Json::at(std::size_t index) const { return index < items_.size() ? items_[index] : missing_value(); }

Json& Json::push(Json item) {
  if (!is_array()) *this = array();
  return items_.emplace_back(std::move(item));
}

Json& Json::set(std::string_view key, Json value) {
  if (Json* found = find(key)) return *found = std::move(value);
  return add(key, std::move(value));
}

Json& Json::add(std::string_view key, Json value) {
  Member member{std::string(key), std::move(value)};
  if (!is_object()) *this = object();
  return members_.emplace_back(std::move(member)).value;
}

bool Json::erase(std::string_view key) {
  const auto found = std::ranges::find(members_, key, &Member::key);
  if (found == members_.end()) return false;
  members_.erase(found);
  return true;
}

bool Json::operator==(const Json& other) const {
  if (kind_ != other.kind_ || text_ != other.text_ || size() != other.size() || items_ != other.items_) return false;
  std::map<std::string_view, const Json*> theirs;
  for (const Member& member : other.members_) theirs.emplace(member.key, &member.value);
  return std::ranges::all_of(members_, [&](const Member& member) {
    const auto found = theirs.find(member.key);
    return found != theirs.end() && *found->second == member.value;
  });
}

}  // namespace highwater
