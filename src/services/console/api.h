// The console's JSON API. Every handler acts as the caller, so the cluster's ACLs decide what it may see and change.
#pragma once

#include <functional>
#include <string_view>

#include "client/admin/topics.h"
#include "services/console/admin_pool.h"
#include "services/console/input.h"
#include "services/console/sessions.h"

namespace highwater::console {

namespace admin = client::admin;

template <class T>
using Outcome = Result<T, http::Response>;
using Reply = Outcome<Json>;

// With the HTTP status that fits the error.
std::unexpected<http::Response> refuse(const kafka::Error& error);
std::unexpected<http::Response> refuse(const admin::Error& error, std::string_view what);

// One request.
struct Call {
  const http::Request& request;
  Caller caller;
  kafka::Config config;  // for the caller's Kafka clients
  AdminPtr body;
  Input input{request};

  admin::Client client() const;
  // For figures that a page can do without while a broker is down.
  admin::Client client_without_retries() const;

  template <class T>
  T wait(io::Task<T> task) const {
    return body->wait(std::move(task));
  }
  template <class T>
  Outcome<T> run(std::string_view what, io::Task<admin::Result<T>> task) const {
    auto result = body->run(what, std::move(task));
    if (!result) return refuse(result.error());
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return std::move(*result);
    }
  }
  // For a change without a result.
  Reply change(std::string_view what, io::Task<admin::Status> task) const;

  Outcome<admin::Metadata> all_topics() const;
  Outcome<admin::TopicDescription> topic(const std::string& name) const;
  // Omits the partitions whose leader does not respond.
  std::map<admin::Partition, Offset> offsets(admin::Partitions partitions, std::int64_t timestamp) const;
};

admin::Partitions partitions_of(const admin::TopicDescription& topic);
Json offset_json(const std::map<admin::Partition, Offset>& offsets, const admin::Partition& partition);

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

// The first error of a change to several partitions, or an empty object.
template <class T>
Reply all_changed(const admin::Results<admin::Partition, T>& results, const std::string& what) {
  if (const auto status = kafka::all_succeeded(results, what); !status) return refuse(status.error());
  return Json::object();
}

class Api {
 public:
  using Handler = std::function<Reply(Call&)>;
  // Responds through the exchange. An error aborts a response that has begun.
  using StreamHandler = std::function<Outcome<void>(Call&, http::Exchange&)>;

  explicit Api(services::Context& context);

  // Patterns are relative to /api.
  void add(std::string_view method, std::string_view pattern, Handler handler);
  void add_stream(std::string_view method, std::string_view pattern, StreamHandler handler);

  Sessions& sessions() { return sessions_; }
  AdminPool& clients() { return clients_; }

 private:
  Outcome<Call> begin_call(const http::Request& request);

  services::Context& context_;
  kafka::Config config_;
  Sessions sessions_;
  AdminPool clients_;
};

// Adds the headers that keep a browser from caching the response or treating it as a page.
http::Response as_data(http::Response response);

void add_cluster_routes(Api& api);
void add_topic_routes(Api& api);
void add_partition_routes(Api& api);
void add_group_routes(Api& api);
void add_share_and_streams_routes(Api& api);
void add_security_routes(Api& api);

}  // namespace highwater::console
