#include "common/http/server/request.h"

#include "common/http/server/usage.h"

namespace highwater::http {

Result<void, Rejection> Request::reserve(std::size_t bytes) const {
  return usage ? usage->try_add(bytes) : Result<void, Rejection>();
}

std::string_view Request::path() const { return std::string_view(target).substr(0, target.find('?')); }

const std::string& Request::parameter(std::string_view name) const {
  static const std::string none;
  for (const Field& field : path_parameters)
    if (field.name == name) return field.value;
  return none;
}

std::optional<std::string_view> Request::query(std::string_view name) const {
  for (const Field& field : query_parameters)
    if (field.name == name) return field.value;
  return std::nullopt;
}

std::vector<std::string> Request::query_all(std::string_view name) const {
  std::vector<std::string> values;
  for (const Field& field : query_parameters)
    if (field.name == name) values.push_back(field.value);
  return values;
}

bool Request::query_flag(std::string_view name) const { return equals_ignoring_case(query(name).value_or(""), "true"); }

std::optional<std::string_view> Request::cookie(std::string_view name) const {
  for (const Field& field : headers) {
    if (!equals_ignoring_case(field.name, "Cookie")) continue;  // HTTP/2 may send one field per cookie
    for (const std::string_view pair : split_list(field.value, ';'))
      if (pair.starts_with(name) && pair.substr(name.size()).starts_with('=')) return pair.substr(name.size() + 1);
  }
  return std::nullopt;
}

std::string Request::content_type() const { return media_type(header("Content-Type").value_or("")); }

std::string Request::base_url() const {
  return (peer && peer->uses_tls ? "https://" : "http://") + std::string(header("Host").value_or("localhost"));
}

}  // namespace highwater::http
