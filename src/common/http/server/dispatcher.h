// What happens to a request in either HTTP version: checks, routing, login, body limits and the handler's thread.
// Used on the event loop, except for offload() and join().
#pragma once

#include <span>

#include "common/http/server/large_requests.h"
#include "common/http/server/origin_check.h"
#include "common/http/server/stream.h"
#include "common/http/server/thread_pool.h"

namespace highwater::http {

// The connection that a request arrived on.
struct RequestSource {
  std::shared_ptr<const Peer> peer;
  const ListenerScope* scope = nullptr;
  StreamListener* listener = nullptr;
};

struct FieldView {
  std::string_view name;
  std::string_view value;
};

// What answers a call of another protocol, in place of its route's handler.
struct DirectCall {
  AsyncHandler at_once;  // runs first, on the event loop. It responds completely or not at all
  AsyncHandler handler;
};

class Dispatcher {
 public:
  Dispatcher(const ServerOptions& options, const Router& router);

  const Limits& limits() const { return options_.limits; }
  MemoryBudget& budget() const { return *budget_; }
  Instant now() const { return now_; }
  void set_time(Instant now) { now_ = now; }
  bool is_stopping() const { return is_stopping_; }
  void stop() { is_stopping_ = true; }
  void join();
  SpareThreads spare_threads() const { return handler_pool_.spare_threads(); }

  // Takes a request without its body. If it is refused, the stream has its response.
  StreamPtr open(Request request, const RequestSource& source);
  // For a DirectCall, which has only its login checked. The route is in no router, and names it in metrics and logs.
  StreamPtr open_direct(Request request, const RequestSource& source, const Route& route);
  // A stream for a request that could not be read.
  StreamPtr reject(const Rejection& rejection, const RequestSource& source);
  void fail(Exchange& exchange, const Rejection& rejection) const;
  void receive_body(Stream& stream, std::string_view bytes);
  // Starts the handler when it is due, enforces the read timeout, and ends a request whose login is no longer valid.
  // Call it at least once a second.
  void advance(const StreamPtr& stream, const DirectCall* direct = nullptr);
  // Call once per response. The fields include Content-Length and are valid until the next call.
  std::span<const FieldView> begin_response(Stream& stream, const Stream::Status& status);
  void offload(const ExchangePtr& exchange, AsyncHandler handler);

  Rejection headers_too_large() const;
  static Rejection too_slow() { return {408, "The request arrived too slowly."}; }

 private:
  Response error(const Rejection& rejection) const;
  std::optional<Response> screen(const Request& request, OriginVerdict verdict, const Router::Match& match) const;
  std::size_t body_limit(const Route& route) const;
  std::optional<Rejection> check_body_size(const Route& route, std::size_t bytes) const;
  bool needs_login(const Route* route) const;
  void authenticate(const StreamPtr& stream);
  void authenticate_again(const StreamPtr& stream);
  Result<void, Rejection> dispatch(const StreamPtr& stream, const Route& route);
  Result<void, Rejection> dispatch(const StreamPtr& stream, const DirectCall& call);
  void run_handler(const StreamPtr& stream, const Route& route) const;
  void run_async(const StreamPtr& stream, const AsyncHandler& handler) const;
  std::optional<Rejection> check_state() const;
  void run_guarded(Exchange& exchange, const auto& work) const;
  void add_cors_fields(const Request& request);
  std::string_view date();

  const ServerOptions& options_;
  const Router& router_;
  Logger log_;
  std::shared_ptr<MemoryBudget> budget_;
  std::shared_ptr<const OnOutcome> on_outcome_;
  LargeRequests large_requests_;
  Instant now_;
  bool is_stopping_ = false;
  std::vector<FieldView> fields_;
  std::string content_length_;
  std::string date_;
  std::int64_t date_second_ = 0;
  ThreadPool login_pool_;  // apart, so that bad passwords do not delay users who are logged in
  ThreadPool handler_pool_;
  ThreadPool stream_pool_;
};

// False for HEAD, 204 and 304.
bool response_has_body(const Stream& stream);

}  // namespace highwater::http
