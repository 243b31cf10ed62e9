#include "common/http/server/dispatcher.h"

#include <fmt/core.h>

#include <algorithm>
#include <ctime>
#include <exception>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/json/json.h"
#include "common/io/linux/clock.h"

namespace highwater::http {
namespace {

constexpr std::size_t login_threads = 8;
constexpr Duration login_check_interval = Duration::from_ms(500);  // below the period of the calls of advance()
constexpr std::size_t bytes_per_read_timeout = 64 << 10;
constexpr std::size_t stream_thread_bytes = 64 << 10;  // of its stack and the allocator's cache
constexpr std::string_view internal_error = "Internal Server Error";

// A handler that forwards another server's response need not remove these.
bool is_set_by_server(std::string_view name) {
  constexpr std::string_view names[] = {
      "Connection", "Content-Length", "Date", "Keep-Alive", "Transfer-Encoding", "Upgrade", "X-Content-Type-Options"};
  return std::ranges::any_of(names, [&](std::string_view own) { return equals_ignoring_case(own, name); });
}

bool status_has_body(int status) { return status != 204 && status != 304; }

std::optional<Rejection> check_input(const Route& route, const Request& request) {
  if (auto known = route.parameter_rules.check(request.query_parameters); !known)
    return Rejection{400, std::move(known.error().text)};
  if (auto known = route.member_rules.check(request.body); !known)
    return Rejection{route.options.accepts.unknown_member_status, std::move(known.error().text)};
  return std::nullopt;
}

}  // namespace

Response json_error(int status, std::string_view message) {
  return Response::json(status, Json::object({{"error_code", status}, {"message", message}}));
}

bool response_has_body(const Stream& stream) {
  return status_has_body(stream.head().status) && stream.request().method != "HEAD";
}

Dispatcher::Dispatcher(const ServerOptions& options, const Router& router)
    : options_(options),
      router_(router),
      log_(*options.log, "highwater.http"),
      budget_(std::make_shared<MemoryBudget>(options.limits)),
      on_outcome_(options.on_outcome ? std::make_shared<const OnOutcome>(options.on_outcome) : nullptr),
      login_pool_(login_threads, options.limits.pool_queue),
      handler_pool_(options.limits.pool_threads, options.limits.pool_queue, options.limits.user_percent),
      stream_pool_(options.limits.stream_threads, 0, options.limits.user_percent) {}

void Dispatcher::join() {
  for (ThreadPool* pool : {&login_pool_, &stream_pool_, &handler_pool_}) pool->join();
}

Rejection Dispatcher::headers_too_large() const {
  return {431, fmt::format("The URL and the headers are larger than {} bytes.", limits().header_bytes)};
}

Response Dispatcher::error(const Rejection& rejection) const {
  return options_.error_format(rejection.status, rejection.message);
}

void Dispatcher::fail(Exchange& exchange, const Rejection& rejection) const {
  exchange.respond(error(rejection));
  exchange.abort();  // acts only if a streamed response had begun
}

void Dispatcher::run_guarded(Exchange& exchange, const auto& work) const {
  if (exchange.is_closed()) return;
  try {
    work();
  } catch (const std::exception& exception) {
    log_.error("{} {} failed: {}", exchange.request().method, printable(exchange.request().path()),
               printable(exception.what()));
    fail(exchange, {500, std::string(internal_error)});
  }
}

StreamPtr Dispatcher::open(Request request, const RequestSource& source) {
  request.peer = source.peer;
  const OriginVerdict verdict = check_origin(options_.origin_policy, *source.scope, request);
  const Router::Match match = router_.match(request);
  auto stream = std::make_shared<Stream>(std::move(request), *source.listener, budget_, on_outcome_);
  stream->progress() = {.route = match.route,
                        .received = now_,
                        .login_checked = now_,
                        .is_cross_origin = verdict == OriginVerdict::accepted_cross_origin};
  if (auto response = screen(stream->request(), verdict, match)) {
    stream->respond(std::move(*response));
  } else {
    authenticate(stream);
  }
  return stream;
}

StreamPtr Dispatcher::open_direct(Request request, const RequestSource& source, const Route& route) {
  request.peer = source.peer;
  auto stream = std::make_shared<Stream>(std::move(request), *source.listener, budget_, on_outcome_);
  stream->progress() = {.route = &route, .received = now_, .login_checked = now_, .has_whole_body = true};
  if (const auto rejection = check_state()) {
    fail(*stream, *rejection);
  } else {
    authenticate(stream);
  }
  return stream;
}

std::optional<Rejection> Dispatcher::check_state() const {
  if (is_stopping_) return Rejection{503, "The server is shutting down."};
  if (budget_->is_exceeded()) return server_overloaded();
  return std::nullopt;
}

StreamPtr Dispatcher::reject(const Rejection& rejection, const RequestSource& source) {
  auto stream = std::make_shared<Stream>(Request{.peer = source.peer}, *source.listener, budget_);
  stream->progress().received = now_;
  fail(*stream, rejection);
  return stream;
}

std::optional<Response> Dispatcher::screen(const Request& request, OriginVerdict verdict,
                                           const Router::Match& match) const {
  if (verdict == OriginVerdict::malformed_host) return error({400, "The Host header is malformed."});
  if (verdict == OriginVerdict::unknown_host)
    return error({403, "This host name is not allowed. Add it to highwater.http.allowed.hosts."});
  if (verdict == OriginVerdict::foreign_origin)
    return error({403, "Requests from web pages of this origin are not allowed."});
  if (verdict == OriginVerdict::accepted_cross_origin) {
    const OriginPolicy& policy = options_.origin_policy;
    if (request.method == "OPTIONS")
      return Response{.headers = {{"Access-Control-Allow-Methods", policy.methods},
                                  {"Access-Control-Allow-Headers", policy.headers},
                                  {"Access-Control-Max-Age", "1800"}}};
    // Browsers send a form's POST without asking first.
    if (policy.methods != "*" && std::ranges::count(split_list(policy.methods), request.method) == 0)
      return error({403, "This method is not in access.control.allow.methods."});
  }
  if (const auto rejection = check_state()) return error(*rejection);
  if (match.status == 400) return error({400, "The URL is not percent-encoded UTF-8, or has over 1000 parameters."});
  if (match.route == nullptr) {
    Response response = error({match.status, fmt::format("HTTP {} {}", match.status, reason_phrase(match.status))});
    if (match.allow.empty()) return response;
    if (request.method == "OPTIONS") response = {};
    response.headers.push_back({"Allow", match.allow});
    return response;
  }
  const std::string encoding = to_lower(request.header("Content-Encoding").value_or(""));
  if (!encoding.empty() && encoding != "identity" && encoding != "utf-8")  // some clients put the charset here
    return error({415, "Compressed request bodies are not supported."});
  const auto length = whole_number<std::size_t>(request.header("Content-Length").value_or("0"));
  if (const auto rejection = check_body_size(*match.route, length.value_or(0))) return error(*rejection);
  return std::nullopt;
}

std::size_t Dispatcher::body_limit(const Route& route) const {
  return route.options.body_bytes != 0 ? route.options.body_bytes : limits().body_bytes;
}

std::optional<Rejection> Dispatcher::check_body_size(const Route& route, std::size_t bytes) const {
  const std::size_t limit = body_limit(route);
  if (route.options.body == Body::streamed || bytes <= limit) return std::nullopt;
  return Rejection{413, fmt::format("The request body is larger than {} bytes.", limit)};
}

bool Dispatcher::needs_login(const Route* route) const {
  return options_.authenticator != nullptr && route != nullptr && route->options.access != Access::open;
}

void Dispatcher::authenticate(const StreamPtr& stream) {
  Authenticator* authenticator = options_.authenticator;
  if (!needs_login(stream->progress().route)) return stream->admit(nullptr, authenticator);
  if (auto identity = authenticator->cached(stream->request()))
    return stream->admit(std::move(identity), authenticator);
  const auto queued = login_pool_.submit([this, stream] {
    run_guarded(*stream, [&] {
      auto identity = options_.authenticator->authenticate(stream->request());
      identity ? stream->admit(std::move(*identity), options_.authenticator)
               : stream->respond(std::move(identity.error()));
    });
  });
  if (!queued) fail(*stream, queued.error());
}

// Only a refusal ends the request, so that streams outlast an outage of whatever checks the logins.
void Dispatcher::authenticate_again(const StreamPtr& stream) {
  Stream::Progress& progress = stream->progress();
  if (now_ < progress.login_checked + login_check_interval || !needs_login(progress.route)) return;
  progress.login_checked = now_;
  if (!stream->status().is_admitted || options_.authenticator->cached(*stream->login_request())) return;
  if (stream->is_checking_login().exchange(true)) return;
  const auto queued = login_pool_.submit([this, stream] {
    run_guarded(*stream, [&] {
      auto identity = options_.authenticator->authenticate(*stream->login_request());
      if (identity || identity.error().status >= 500) return;
      stream->respond(std::move(identity.error()));
      stream->abort();  // acts only if a streamed response had begun
    });
    stream->is_checking_login() = false;
  });
  if (!queued) stream->is_checking_login() = false;
}

void Dispatcher::receive_body(Stream& stream, std::string_view bytes) {
  Stream::Progress& progress = stream.progress();
  if (bytes.empty() || progress.route == nullptr) return;
  if (progress.body_bytes % bytes_per_read_timeout + bytes.size() >= bytes_per_read_timeout)
    progress.body_deadline = Instant::never();
  progress.body_bytes += bytes.size();
  if (const auto rejection = check_body_size(*progress.route, progress.body_bytes)) return fail(stream, *rejection);
  if (!progress.is_dispatched)
    if (const auto fits = stream.request().usage->check(); !fits) return fail(stream, fits.error());
  stream.append_body(bytes);
}

void Dispatcher::advance(const StreamPtr& stream, const DirectCall* direct) {
  authenticate_again(stream);
  Stream::Progress& progress = stream->progress();
  if (progress.is_dispatched) return;
  if (const auto status = stream->status(); !status.is_admitted || status.phase != Stream::Phase::pending) return;
  const Route& route = *progress.route;
  if (direct == nullptr && route.options.body == Body::buffered) {
    if (!large_requests_.take_turn(stream, body_limit(route))) {
      progress.body_deadline = Instant::never();
      return;
    }
    if (!progress.has_whole_body) {
      progress.body_deadline = std::min(progress.body_deadline, now_ + limits().read_timeout);
      if (now_ >= progress.body_deadline) fail(*stream, too_slow());
      return;
    }
    stream->move_body_to_request();
  }
  progress.is_dispatched = true;
  const auto dispatched = direct != nullptr ? dispatch(stream, *direct) : dispatch(stream, route);
  if (!dispatched) fail(*stream, dispatched.error());
}

Result<void, Rejection> Dispatcher::dispatch(const StreamPtr& stream, const DirectCall& call) {
  RequestUsage& usage = *stream->request().usage;
  HW_TRY(usage.check());
  run_guarded(*stream, [&] { call.at_once(stream); });
  if (stream->status().phase != Stream::Phase::pending) return {};
  HW_TRY(usage.try_add(stream_thread_bytes));
  return stream_pool_.submit([this, stream, handler = call.handler] { run_async(stream, handler); }, usage.user());
}

Result<void, Rejection> Dispatcher::dispatch(const StreamPtr& stream, const Route& route) {
  RequestUsage& usage = *stream->request().usage;
  HW_TRY(usage.try_add(route.options.run == Run::thread ? stream_thread_bytes : 0));
  if (route.options.run == Run::loop) {
    run_handler(stream, route);
    return {};
  }
  ThreadPool& pool = route.options.run == Run::pool ? handler_pool_ : stream_pool_;
  return pool.submit([this, stream, &route] { run_handler(stream, route); }, usage.user());
}

void Dispatcher::run_handler(const StreamPtr& stream, const Route& route) const {
  if (const auto rejection = check_input(route, stream->request())) return fail(*stream, *rejection);
  if (route.handler) return run_guarded(*stream, [&] { stream->respond(route.handler(stream->request())); });
  run_async(stream, route.async_handler);
}

void Dispatcher::run_async(const StreamPtr& stream, const AsyncHandler& handler) const {
  // The handler gets a reference count of its own, to notice when it drops an unfinished exchange.
  const ExchangePtr exchange(stream.get(), [owner = stream, format = options_.error_format](Stream*) mutable {
    if (owner->is_writable()) owner->respond(format(500, internal_error));
    std::exchange(owner, nullptr)->abort();
  });
  run_guarded(*stream, [&] { handler(exchange); });
}

void Dispatcher::offload(const ExchangePtr& exchange, AsyncHandler handler) {
  auto job = [this, exchange, handler = std::move(handler)] { run_guarded(*exchange, [&] { handler(exchange); }); };
  if (const auto queued = handler_pool_.submit(std::move(job), exchange->request().usage->user()); !queued)
    fail(*exchange, queued.error());
}

std::span<const FieldView> Dispatcher::begin_response(Stream& stream, const Stream::Status& status) {
  const Response& head = stream.head();
  const Request& request = stream.request();
  fields_ = {{"Date", date()}, {"X-Content-Type-Options", "nosniff"}};
  large_requests_.on_response(stream, status);
  if ((head.status == 429 || head.status == 503) && !head.header("Retry-After"))
    fields_.push_back({"Retry-After", "1"});
  if (!head.content_type.empty() && !head.header("Content-Type") && is_valid_header_value(head.content_type))
    fields_.push_back({"Content-Type", head.content_type});
  if (!status.is_streamed && status_has_body(head.status)) {
    content_length_ = std::to_string(status.queued);
    fields_.push_back({"Content-Length", content_length_});
  }
  for (const Headers* headers : {&head.headers, &options_.response_headers}) {
    for (const Field& field : *headers) {
      if (!is_valid_header(field)) {
        log_.warn("Dropped the response header {}: it has a forbidden character", printable(field.name));
      } else if (!is_set_by_server(field.name)) {
        fields_.push_back({field.name, field.value});
      }
    }
  }
  if (stream.progress().is_cross_origin) add_cors_fields(request);
  if (options_.on_response)
    options_.on_response(stream.progress().route, head.status, io::read_monotonic() - stream.progress().received);
  if (options_.log->threshold() <= LogLevel::debug)
    log_.debug("{} {} {} {}", request.peer->address, request.method, printable(request.path()), head.status);
  return fields_;
}

// Only origins that are listed by name may use the login that a browser has stored.
void Dispatcher::add_cors_fields(const Request& request) {
  const bool allows_all = std::ranges::count(options_.origin_policy.origins, "*") > 0;
  fields_.push_back({"Access-Control-Allow-Origin", allows_all ? "*" : request.header("Origin").value_or("")});
  if (!allows_all) fields_.push_back({"Access-Control-Allow-Credentials", "true"});
  fields_.push_back({"Vary", "Origin"});
}

std::string_view Dispatcher::date() {
  if (const std::time_t second = std::time(nullptr); std::exchange(date_second_, second) != second) {
    std::tm utc{};
    date_.resize(40);
    date_.resize(std::strftime(date_.data(), date_.size(), "%a, %d %b %Y %H:%M:%S GMT", gmtime_r(&second, &utc)));
  }
  return date_;
}

}  // namespace highwater::http
