// The one path from a request frame to its response: decode, authorize, handle, charge, encode. A handler is the part
// that differs between APIs. Kafka: RequestContext.parseRequest, KafkaApis.handle, RequestHandlerHelper.
#pragma once

#include <coroutine>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "broker/machines/controller/refusals.h"
#include "broker/server/network/dispatch.h"
#include "broker/server/network/request_accounting.h"
#include "broker/server/network/server_metrics.h"
#include "common/io/on_worker.h"
#include "common/io/reactor.h"

namespace highwater::server {
namespace pipeline {

// Decoding takes up to ten nanoseconds per byte.
inline constexpr std::size_t short_frame_bytes = 16 << 10;

// Long lists are decoded and encoded on the worker, so that a client cannot stall the loop (rule L1).
enum class Codec : std::uint8_t { on_loop, long_on_worker };

enum class Admission : std::uint8_t { admitted, denied, not_ready };

// The steps that do not depend on the message. A DirectRequest calls them itself, in this order.
void look_up_quotas(RequestContext& context);
Admission authorize(RequestContext& context, AccessRule rule);
// Charges the time spent so far to the request quota.
void charge(RequestContext& context);

Answer not_ready(const RequestContext& context);

// A request and its response, with all that they borrow from: the worker may outlast the connection. The virtual
// functions are all that is compiled once per API.
class ExchangeBase {
 public:
  explicit ExchangeBase(const RequestContext& context);
  virtual ~ExchangeBase();

  // These two may run on the worker.
  void read() { decoded = decode_request(); }
  void write();

  // Creates the handler's task and returns the coroutine to resume. It resumes `awaiting` when it has the response.
  virtual std::coroutine_handle<> start_handler(RequestContext& context, std::coroutine_handle<> awaiting) = 0;
  virtual void take_response() = 0;
  virtual void destroy_handler() = 0;
  // False if the API has no response to a request whose arrays exceed the memory budget.
  virtual bool respond_oversized() = 0;
  virtual void respond_denied() = 0;
  // Counts the errors of the response and sets its throttle time.
  virtual void complete_response(RequestContext& context) = 0;

  Slice frame;
  RequestHeader header;
  metadata::ImageHandle image;
  wire::Reader reader;
  std::shared_ptr<ListingBudget> listing_budget;  // set for a listing, which is encoded only if it fits
  bool decoded = false;
  Answer answer;

 private:
  virtual bool decode_request() = 0;
  virtual std::size_t response_bytes() const = 0;
  // Also frees the messages, which takes time if they are long.
  virtual void encode_response(wire::Writer& writer) = 0;
};

template <class Request, class Response>
using HandleFunction = io::Task<Response> (*)(const Request&, RequestContext&);

io::Task<Answer> run(std::unique_ptr<ExchangeBase> exchange, RequestContext& context, AccessRule rule, Codec codec);

// `oversized` responds to a request whose arrays exceed the memory budget. Without it the connection is closed.
template <class Request, class Response, HandleFunction<Request, Response> handle, AccessRule rule, Codec codec,
          Response (*oversized)()>
class Exchange final : public ExchangeBase {
 public:
  using ExchangeBase::ExchangeBase;

  static io::Task<Answer> serve(RequestContext& context) {
    return run(std::unique_ptr<ExchangeBase>(new Exchange(context)), context, rule, codec);
  }

  std::coroutine_handle<> start_handler(RequestContext& context, std::coroutine_handle<> awaiting) override {
    handler_ = handle(request_, context);
    return handler_.await_suspend(awaiting);
  }
  void take_response() override { response_ = handler_.await_resume(); }
  void destroy_handler() override { handler_ = io::Task<Response>(nullptr); }
  bool respond_oversized() override {
    if constexpr (oversized != nullptr) response_ = oversized();
    return oversized != nullptr;
  }
  void respond_denied() override {
    if constexpr (rule.kind == AccessRule::Kind::cluster)
      controller::refuse(request_, {api::ErrorCode::cluster_authorization_failed, std::nullopt}, response_);
  }
  void complete_response(RequestContext& context) override {
    count_errors(response_, context);
    account_request(request_, context);
    report_throttle(response_, context);
  }

 private:
  bool decode_request() override { return decode(reader, header.version, request_); }
  std::size_t response_bytes() const override { return encoded_size(response_, header.version); }
  void encode_response(wire::Writer& writer) override {
    encode(writer, response_, header.version);
    if constexpr (codec == Codec::long_on_worker) {
      request_ = {};
      response_ = {};
    }
  }

  Request request_;
  Response response_;
  io::Task<Response> handler_{nullptr};
};

// Serves the versions of a schema, without an unstable latest one.
template <class Request>
constexpr Handler table_entry(io::Task<Answer> (*function)(RequestContext&), ListenerReach reach) {
  return {.key = static_cast<api::ApiKey>(Request::message_key),
          .lowest = Request::lowest_version,
          .highest = static_cast<std::int16_t>(Request::latest_unstable ? Request::highest_version - 1
                                                                        : Request::highest_version),
          .serve = function,
          .reach = reach};
}

}  // namespace pipeline

// Registers a handler.
template <class Request, class Response, pipeline::HandleFunction<Request, Response> handle, AccessRule rule>
constexpr Handler handler(ListenerReach reach = ListenerReach::brokers) {
  return pipeline::table_entry<Request>(
      &pipeline::Exchange<Request, Response, handle, rule, pipeline::Codec::on_loop, nullptr>::serve, reach);
}

// Registers a handler whose request or response may be a long list.
template <class Request, class Response, pipeline::HandleFunction<Request, Response> handle, AccessRule rule,
          Response (*oversized)() = nullptr>
constexpr Handler list_handler(ListenerReach reach = ListenerReach::brokers) {
  return pipeline::table_entry<Request>(
      &pipeline::Exchange<Request, Response, handle, rule, pipeline::Codec::long_on_worker, oversized>::serve, reach);
}

// Registers a DirectRequest, which always checks rights itself.
template <class Request, std::unique_ptr<DirectRequest> (*direct)(RequestContext&&, DirectSlot), AccessRule rule>
  requires(rule.kind == AccessRule::Kind::per_resource)
constexpr Handler direct_handler() {
  Handler entry = pipeline::table_entry<Request>(nullptr, ListenerReach::brokers);
  entry.direct = direct;
  return entry;
}

}  // namespace highwater::server
