#include "common/http/server/router.h"

#include <algorithm>
#include <map>

#include "common/foundation/base/check.h"
#include "common/foundation/base/utf8.h"
#include "common/http/url.h"

namespace highwater::http {
namespace {

constexpr std::size_t query_parameters_max = 1000;

std::optional<std::string> decode_text(std::string_view encoded) {
  auto text = unescape(encoded);
  if (text && !is_utf8(*text)) text.reset();
  return text;
}

bool decode_query(Request& request) {
  const std::string_view target = request.target;
  const std::string_view query = target.substr(std::min(request.path().size() + 1, target.size()));
  for (const std::string_view part : split_list(query, '&')) {
    std::string pair(part);
    std::ranges::replace(pair, '+', ' ');
    const std::size_t equals = pair.find('=');
    auto name = decode_text(pair.substr(0, equals));
    auto value = decode_text(equals == std::string::npos ? "" : pair.substr(equals + 1));
    if (!name || !value || request.query_parameters.size() == query_parameters_max) return false;
    request.query_parameters.push_back({std::move(*name), std::move(*value)});
  }
  return true;
}

}  // namespace

struct Router::Node {
  std::map<std::string, std::unique_ptr<Node>, std::less<>> literals;
  std::unique_ptr<Node> parameter;
  std::unique_ptr<Node> rest;
  std::vector<std::size_t> routes;
};

// Depth-first, so its depth is at most that of the longest pattern.
class Router::Search {
 public:
  Search(const Router& router, Request& request) : routes_(router.routes_), request_(request) {}

  const Route* descend(const Node& node, std::string_view path) {
    path.remove_prefix(std::min(path.find_first_not_of('/'), path.size()));
    const Route* found = path.empty() ? select(node) : descend_segment(node, path);
    if (found == nullptr && node.rest) found = bind(*node.rest, unescape(path).value_or(""), "");
    return found;
  }

  std::string allow() const {
    std::string methods;
    for (const Node* node : other_methods_)
      for (const std::size_t index : node->routes)
        if (!methods.contains(routes_[index].method)) methods += (methods.empty() ? "" : ", ") + routes_[index].method;
    return methods;
  }

 private:
  const Route* descend_segment(const Node& node, std::string_view path) {
    const std::size_t end = std::min(path.find('/'), path.size());
    std::string segment = unescape(path.substr(0, end)).value_or("");
    if (const auto literal = node.literals.find(segment); literal != node.literals.end())
      if (const Route* found = descend(*literal->second, path.substr(end))) return found;
    return node.parameter ? bind(*node.parameter, std::move(segment), path.substr(end)) : nullptr;
  }

  const Route* bind(const Node& node, std::string value, std::string_view path) {
    request_.path_parameters.push_back({{}, std::move(value)});
    const Route* found = descend(node, path);
    if (found == nullptr) request_.path_parameters.pop_back();
    return found;
  }

  const Route* select(const Node& node) {
    const std::string_view own = request_.method;
    for (const std::string_view method : {own, own == "HEAD" ? "GET" : own, std::string_view("*")})
      for (const std::size_t index : node.routes)
        if (routes_[index].method == method) return &routes_[index];
    other_methods_.push_back(&node);
    return nullptr;
  }

  const std::vector<Route>& routes_;
  Request& request_;
  std::vector<const Node*> other_methods_;
};

Router::Router() : root_(std::make_unique<Node>()) {}
Router::~Router() = default;

void Router::add(std::string_view method, std::string_view pattern, Handler handler, RouteOptions options) {
  HW_CHECK(options.body == Body::buffered);
  insert({routes_.size(), std::string(method), std::string(pattern), std::move(options), std::move(handler)});
}

void Router::add_async(std::string_view method, std::string_view pattern, AsyncHandler handler, RouteOptions options) {
  insert({routes_.size(), std::string(method), std::string(pattern), std::move(options), {}, std::move(handler)});
}

void Router::insert(Route route) {
  route.parameter_rules = ParameterRules(route.options.accepts.parameters);
  route.member_rules = MemberRules(route.options.accepts.members);
  Node* node = root_.get();
  for (const std::string_view segment : split_list(route.pattern, '/')) {
    std::unique_ptr<Node>* child = segment.ends_with("...}") ? &node->rest : &node->parameter;
    if (segment.starts_with('{')) {
      route.parameter_names.emplace_back(segment.substr(1, segment.find_last_not_of(".}")));
    } else {
      child = &node->literals[std::string(segment)];
    }
    if (!*child) *child = std::make_unique<Node>();
    node = child->get();
  }
  node->routes.push_back(route.index);
  routes_.push_back(std::move(route));
}

Router::Match Router::match(Request& request) const {
  const std::string_view path = request.path();
  request.path_parameters.clear();
  request.query_parameters.clear();
  const bool is_text = path.contains('%') ? decode_text(path).has_value() : is_utf8(path);
  if (!path.starts_with('/') || !is_text || !decode_query(request)) return {.status = 400};
  Search search(*this, request);
  const Route* route = search.descend(*root_, path);
  if (route == nullptr) return {.status = search.allow().empty() ? 404 : 405, .allow = search.allow()};
  for (std::size_t i = 0; i < route->parameter_names.size(); ++i)
    request.path_parameters[i].name = route->parameter_names[i];
  return {route};
}

}  // namespace highwater::http
