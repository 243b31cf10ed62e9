#include <utility>

#include "common/foundation/base/utf8.h"
#include "serde/plain/conversion.h"

namespace highwater::serde {
namespace {

constexpr std::string_view place_prefix = "field ";
constexpr std::size_t max_name_bytes = 200;
constexpr std::size_t max_text_bytes = 1000;

std::unexpected<Error> with_step(const std::string& step, Error error) {
  constexpr std::size_t start = place_prefix.size();
  // Own text: extends the field's path. The public error has no field for it.
  if (!error.text.starts_with(place_prefix)) {
    error.text = std::string(place_prefix) + step + ": " + error.text;
  } else if (error.text.size() < max_text_bytes) {
    error.text.insert(start, error.text[start] == '[' ? step : step + ".");
  } else if (error.text[start] != '.') {
    error.text.insert(start, "...");
  }
  return std::unexpected(std::move(error));
}

}  // namespace

std::unexpected<Error> record_error(std::string reason) {
  return std::unexpected(Error{Error::Kind::record, std::move(reason)});
}

std::unexpected<Error> schema_error(std::string reason) {
  return std::unexpected(Error{Error::Kind::schema, std::move(reason)});
}

std::unexpected<Error> type_mismatch(std::string_view expected, std::string_view found) {
  return record_error("expected " + std::string(expected) + " but found " + std::string(found));
}

std::unexpected<Error> too_deep() {
  return record_error("the record is nested more than " + std::to_string(max_depth) + " levels deep");
}

std::unexpected<Error> too_many_values() {
  return record_error("the record has more than " + std::to_string(max_record_values) + " values");
}

std::unexpected<Error> in_field(std::string_view name, Error error) {
  return with_step(printable(name.substr(0, max_name_bytes)), std::move(error));
}

std::unexpected<Error> in_element(std::size_t index, Error error) {
  return with_step("[" + std::to_string(index) + "]", std::move(error));
}

}  // namespace highwater::serde
