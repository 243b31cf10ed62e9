// The nodes of one Elasticsearch or OpenSearch cluster.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/json/json.h"
#include "connect/connectors/web/client/target.h"

namespace highwater::connect::elasticsearch {

inline constexpr std::string_view server = "Elasticsearch";
// Replaces the cluster's search.default_search_timeout, which a search might exceed at every attempt.
inline constexpr std::string_view search_timeout = "1h";

class Servers {
 public:
  static TaskResult<Servers> create(const Config& config, TaskContext& context);

  // Tries them in turn until one gives a response that is not transient.
  TaskResult<http::Response> call(const char* method, const std::string& path, std::string_view body = {},
                                  const char* content_type = "application/json");
  TaskResult<http::Response> bulk(std::string_view lines);
  // Refreshes the index, and gives pages of hits up to an empty one. They are of the index as it was before the first.
  TaskResult<> scroll(const std::string& index, std::string_view query, std::string_view on_failure,
                      const std::function<TaskResult<>(std::span<const Json>)>& on_page);

 private:
  Servers(web::Target target, std::vector<std::string> urls) : target_(std::move(target)), urls_(std::move(urls)) {}

  web::Target target_;
  std::vector<std::string> urls_;
  std::size_t current_url_ = 0;
};

// Null unless it is JSON.
Json body_of(const http::Response& response);
// Unless the request or a shard has failed. The error then begins with `on_failure`.
TaskResult<Json> checked_body(const TaskResult<http::Response>& response, std::string_view on_failure);
// A search also has the status 200 if its hits are partial.
TaskResult<> check_complete(const Json& found, std::string_view searched);
// In the response to a GET of /INDEX/_mapping. Of an alias, that of the newest index, which has the highest number.
Json mapping_in(const http::Response& response);
std::string item_error(const Json& item);

}  // namespace highwater::connect::elasticsearch
