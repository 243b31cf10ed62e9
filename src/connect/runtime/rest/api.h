// What the routes of Apache's REST API share: permissions, error responses, and forwarding to other workers.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "connect/runtime/cluster/worker.h"
#include "connect/runtime/rest/log_control.h"
#include "connect/runtime/rest/owners.h"
#include "connect/runtime/rest/rights.h"
#include "connect/runtime/rest/verifications.h"
#include "service/host/service.h"

namespace highwater::connect {

using Reply = ApiResult<http::Response>;

enum class RouteKind : std::uint8_t {
  read,    // of the worker's state, which must be loaded
  plain,   // needs no state
  change,  // on any worker
  leader,  // a change that is forwarded to the leader
};

// Who checks the user's right.
enum class Guard : std::uint8_t {
  path,     // the Api: on the {connector} of the path, and otherwise on the cluster
  handler,  // the handler, if the response can tell anything about a connector
};

class Api {
 public:
  using Handler = Reply (*)(Api& api, const http::Request& request);

  Api(services::Context& context, Worker& worker, Owners& owners, LogControl& logs);
  void add(std::string_view method, std::string_view pattern, RouteKind kind, Handler handler,
           http::Accepts accepts = {}, Guard guard = Guard::path, http::Audit audit = http::Audit::changes);

  services::Context& context() const { return context_; }
  Worker& worker() const { return worker_; }
  const TaskEnvironment& environment() const { return worker_.environment(); }
  Owners& owners() const { return owners_; }
  LogControl& logs() const { return logs_; }
  Verifications& verifications() { return verifications_; }

  // On the connector, which need not exist; with an empty name, on the cluster.
  ApiResult<> authorize(const http::Request& request, Use use, const std::string& name) const;
  // The connector that the path names.
  ApiResult<ConnectorPtr> connector(const http::Request& request) const;
  // Runs `here` if `locate` gives this worker's URL, and otherwise sends the request there. Repeats while the URL is
  // empty or unreachable, because the group will replace a worker that is gone.
  Reply run_at(const http::Request& request, const std::function<std::string(const ClusterView&)>& locate,
               const std::function<Reply()>& here);
  Reply run_on_leader(const http::Request& request, const std::function<Reply()>& here);
  void cancel() {
    peers_.cancel();
    verifications_.stop();
  }

 private:
  ApiResult<> wait_until_loaded() const;
  Reply dispatch(const http::Request& request, RouteKind kind, Handler handler, Guard guard);
  Result<http::Response, http::ClientError> forward(const http::Request& request, const std::string& url) const;

  services::Context& context_;
  Worker& worker_;
  Owners& owners_;
  LogControl& logs_;
  http::Client peers_;
  Verifications verifications_;
};

inline Reply ok(const Json& body, int status = 200) { return http::Response::json(status, body); }
inline Reply no_body(int status) { return http::Response{status}; }
// For so many bytes of state in a response, which is held as a document and as text that grows by doubling.
ApiResult<> reserve_for(const http::Request& request, std::size_t bytes);
// See http::admit_new_state().
ApiResult<> admit_new_state(std::size_t bytes = 0);
// The body must be a JSON object.
ApiResult<Json> parse_body(const http::Request& request);
// Numbers and booleans count as their text. Keys that are null go to `null_keys`, if given.
ApiResult<Properties> parse_config(const Json& json, std::vector<std::string>* null_keys = nullptr);
// Of POST /connectors and of a connector's file. "tasks" and "type" come with the output of GET /connectors/NAME.
inline constexpr char creation_members[] = "name config initial_state tasks type";
// Reads that body.
ApiResult<ConfigWriter::Change> parse_creation(const Json& body);
// "sink", "source" or "unknown".
std::string_view connector_type(const ConnectorState& state);
// The status of a connector and its tasks, with this worker's own being current.
Json connector_status(const Api& api, const std::string& name, const ConnectorState& state);
// Empty unless `connector migrate` has brought the connector here.
std::string migration_phase(const Api& api, const std::string& name);
// Refuses a configuration from before that move, with which the connector's records would change their form.
// During the move, it marks the connector's former defaults as kept.
ApiResult<> check_migrated_settings(Api& api, ConfigWriter::Change& change);
// Until those of a stopped connector have ended. A stopping task still commits, which would undo a change.
ApiResult<> wait_for_tasks(Api& api, const std::string& name);

void add_capture_routes(Api& api);
void add_config_routes(Api& api);
void add_status_routes(Api& api);
void add_migration_routes(Api& api);
void add_offset_routes(Api& api);
void add_plugin_routes(Api& api);
void add_use_routes(Api& api);
void add_verify_routes(Api& api);
void add_worker_routes(Api& api);

}  // namespace highwater::connect
