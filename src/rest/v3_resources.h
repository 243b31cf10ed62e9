// The envelope of API v3's resources, and the registration of their routes.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "rest/metadata.h"

namespace highwater::rest {

// A `path` is relative to the cluster's URL, with its parts escaped: "/topics/orders".
Json v3_resource(const AdminRequest& request, std::string_view kind, const std::string& path,
                 std::initializer_list<Json::Member> members);
Json v3_list(const AdminRequest& request, std::string_view kind, const std::string& path, Json items);
Json v3_link(const AdminRequest& request, const std::string& path);
// The item of a list whose `member` equals the request's path parameter.
Outcome<Json> v3_select(Outcome<Json> list, const AdminRequest& request, std::string_view member,
                        std::string_view parameter);

std::string topic_path(std::string_view topic);
std::string partition_path(std::string_view topic, std::int32_t partition);

// `pattern` follows /v3/clusters/{cluster}. Another cluster's id is a 404.
void add_v3_route(const Routes& routes, std::string_view method, std::string_view pattern, AdminHandler handler,
                  http::Accepts accepts = {});
// Asks for the cluster's id, and calls the handler.
Outcome<Json> call_v3(const Routes& routes, const http::Request& request, AdminHandler handler);

}  // namespace highwater::rest
