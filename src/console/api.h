// The console's JSON API. Every handler acts as the caller, so the cluster's ACLs decide what it may see and change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/ids.h"
#include "common/foundation/base/try.h"
#include "common/protocol/api/error_code.h"
#include "console/admin_pool.h"
#include "console/input.h"
#include "console/mount.h"
#include "console/sessions.h"
#include "console/upstream.h"

namespace highwater::console {

template <class T>
using Outcome = Result<T, http::Response>;
using Reply = Outcome<Json>;

// With the HTTP status that fits the error.
std::unexpected<http::Response> refuse(const kafka::Error& error);

template <class T>
Outcome<T> checked(kafka::Result<T> result) {
  if (!result) return refuse(result.error());
  return std::move(*result);
}
// For a change without a result: an empty object.
Reply changed(const kafka::Result<void>& result);

inline bool has_code(const kafka::Error& error, api::ErrorCode code) { return error.code == api::wire_code(code); }

// One request.
struct Call {
  const http::Request& request;
  Caller caller;
  kafka::Config config;  // for the caller's Kafka clients
  kafka::Runtime runtime;
  AdminPtr client;
  kafka::Task renewal;  // of the token in `config`
  Input input{request};
  // For the audit log, if the path does not name what is changed: one line for each object.
  std::string_view action = {};
  std::vector<std::string> objects = {};

  // `label` starts the texts of its errors.
  kafka::Admin admin(std::optional<std::string> label = {}) const;
  // For figures that a page can do without while a broker is down.
  kafka::Admin admin_without_retries(std::optional<std::string> label = {}) const;
  void audit(std::string_view change, std::string object);

  Outcome<kafka::Metadata> all_topics() const;
  Outcome<kafka::TopicFacts> topic(const std::string& name) const;
  // Omits the partitions whose leader does not respond.
  kafka::Offsets offsets(const kafka::Partitions& partitions, std::int64_t timestamp) const;
};

// As orders-0.
std::string name_of(const kafka::Partition& partition);
kafka::Partitions partitions_of(const kafka::TopicFacts& topic);
Json offset_json(const kafka::Offsets& offsets, const kafka::Partition& partition);

template <class Items>
Json json_array(const Items& items) {
  Json array = Json::array();
  for (const auto& item : items) array.push(item);
  return array;
}

template <class T>
Json json_or_null(const std::optional<T>& value) {
  return value ? Json(*value) : Json();
}

inline Json text_or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }

class Api {
 public:
  using Handler = std::function<Reply(Call&)>;
  // Responds through the exchange. An error aborts a response that has begun.
  using StreamHandler = std::function<Outcome<void>(Call&, http::Exchange&)>;

  Api(services::Context& context, Mount mount);

  // Patterns are relative to the cluster's /api. A read-only console refuses every method but GET.
  void add(std::string_view method, std::string_view pattern, Handler handler, http::Accepts accepts = {},
           http::Audit audit = http::Audit::changes);
  // For routes that change nothing, whatever their method.
  void add_read(std::string_view method, std::string_view pattern, Handler handler, http::Accepts accepts);
  void add_read_stream(std::string_view method, std::string_view pattern, StreamHandler handler, http::Accepts accepts);

  const Mount& mount() const { return mount_; }
  Sessions& sessions() { return sessions_; }
  AdminPool& clients() { return clients_; }

 private:
  enum class Effect : std::uint8_t { reads, changes };

  void add_route(std::string_view method, std::string_view pattern, Handler handler, Effect effect,
                 http::RouteOptions options);
  Outcome<Call> begin_call(const http::Request& request, Effect effect);
  void write_audit(const Call& call, int status);

  services::Context& context_;
  Mount mount_;
  kafka::Config config_;
  Sessions sessions_;
  AdminPool clients_;
};

// Adds the headers that keep a browser from caching the response or treating it as a page.
http::Response as_data(http::Response response);

// `upstreams` outlives the routes.
void add_cluster_routes(Api& api, const std::vector<Upstream>& upstreams);
void add_topic_routes(Api& api, const std::vector<Upstream>& upstreams);
void add_partition_routes(Api& api);
void add_group_routes(Api& api);
void add_share_and_streams_routes(Api& api);
void add_security_routes(Api& api);

}  // namespace highwater::console
