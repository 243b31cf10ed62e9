// The nodes of one Elasticsearch or OpenSearch cluster.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/json/json.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect::elasticsearch {

inline constexpr std::string_view server = "Elasticsearch";

class Servers {
 public:
  Servers(web::Target target, std::vector<std::string> urls) : target_(std::move(target)), urls_(std::move(urls)) {}

  // Tries them in turn until one gives a response that is not transient.
  TaskResult<http::Response> call(const char* method, const std::string& path, std::string_view body = {},
                                  const char* content_type = "application/json");
  TaskResult<http::Response> bulk(std::string_view lines);

 private:
  web::Target target_;
  std::vector<std::string> urls_;
  std::size_t current_url_ = 0;
};

// Null unless it is JSON.
Json body_of(const http::Response& response);
std::string item_error(const Json& item);

}  // namespace highwater::connect::elasticsearch
