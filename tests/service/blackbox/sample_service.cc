// A small service and command on the service frame, for http_server_test.py and service_*_test.py.
#include <fmt/core.h>

#include <atomic>
#include <stdexcept>

#include "service/host/owner_rights.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::services {
namespace {

using http::ExchangePtr;
using http::Request;
using http::Response;
using http::Run;

constexpr Duration patience = Duration::from_seconds(120);

void echo_stream(const ExchangePtr& exchange) {
  exchange->begin({});
  http::ReadStatus status{};
  for (std::string part; (status = exchange->read(part, patience)) == http::ReadStatus::data; part.clear())
    if (!exchange->wait_writable() || !exchange->write(part)) return;
  if (status == http::ReadStatus::end) exchange->finish();
}

class SampleService final : public Service {
 public:
  explicit SampleService(Context& context)
      : context_(context), owners_(context), greeting_(context.settings().text("greeting", "hello")) {
    http::Router& router = context.router();
    router.add("GET", "/greeting", [this](const Request&) { return Response::json(200, greeting_); }, {Run::loop});
    router.add("POST", "/echo", [](const Request& request) { return Response::text(200, request.body); },
               {.accepts = {.members = "*"}});
    router.add("GET", "/user",
               [](const Request& request) { return Response::json(200, user_of(request)->principal()); });
    router.add("GET", "/throw", [](const Request&) -> Response { throw std::runtime_error("on purpose"); });
    router.add("GET", "/check/{resource}/{name...}", std::bind_front(&SampleService::check, this));
    router.add("PUT", "/topics/{name}", std::bind_front(&SampleService::create_topic, this));
    router.add("GET", "/grants/{name}", std::bind_front(&SampleService::record_grants, this));
    router.add("POST", "/loss", std::bind_front(&SampleService::find_loss, this), {.accepts = {.members = "*"}});
    router.add_async("POST", "/fail", [this](const ExchangePtr&) { context_.fail("on purpose"); });
    router.add_async("POST", "/duplex", echo_stream, {Run::thread, http::Body::streamed});
    router.add_async("GET", "/endless", std::bind_front(&SampleService::write_endlessly, this), {Run::thread});
    router.add_async("GET", "/wait", std::bind_front(&SampleService::wait, this));
  }

  void write_metrics(metrics::TextWriter& out) override {
    out.gauge("sample_waiting", "Running handlers.").add(waiting_.load());
  }

 private:
  Response check(const Request& request) {
    Permission permission{api::AclOperation::read, api::AclResource::topic, request.parameter("name")};
    if (request.parameter("resource") == "group") permission.resource = api::AclResource::group;
    if (request.parameter("resource") == "cluster") permission = {api::AclOperation::alter, api::AclResource::cluster};
    return context_.deny(request, permission).value_or(Response{});
  }

  Response create_topic(const Request& request) {
    auto admin = kafka::Admin::open(user_of(request)->client_config(context_.client_config()));
    const auto created = admin.value().create_topic({request.parameter("name")});
    return created ? Response{201} : Response::text(403, created.error().text);
  }

  Response record_grants(const Request& request) {
    const Permission read{api::AclOperation::read, api::AclResource::topic, request.parameter("name")};
    if (auto denied = context_.deny(request, read)) return std::move(*denied);
    const auto grants = owners_.record(*user_of(request), {&read, 1});
    return grants ? Response::json(200, grants->to_json()) : Response::text(403, grants.error().text);
  }

  Response find_loss(const Request& request) {
    const auto loss = owners_.find_loss(OwnerGrants::from_json(Json::parse(request.body).value()));
    return loss ? Response::json(200, loss->value_or("")) : Response::text(503, loss.error().text);
  }

  void write_endlessly(const ExchangePtr& exchange) {
    ++waiting_;
    exchange->begin({});
    while (exchange->wait_writable()) exchange->write(std::string(50'000, 'x'));
    --waiting_;
  }

  void wait(const ExchangePtr& exchange) {
    ++waiting_;
    exchange->wait_closed(patience);
    --waiting_;
  }

  Context& context_;
  OwnerRights owners_;
  std::string greeting_;
  std::atomic<int> waiting_ = 0;
};

}  // namespace

ServiceSpec sample_service() {
  return {.verb = "sample",
          .title = "Sample",
          .port = 8079,
          .client_prefixes = {"client."},
          .create = [](Context& context) -> Result<std::unique_ptr<Service>> {
            return std::make_unique<SampleService>(context);
          }};
}

int call_command(std::span<const std::string> words) {
  const auto rules = with_endpoint_rules({{"path", "", tools::Takes::text, tools::Need::required, "What to get."}});
  const tools::ProgramRule program{"call", "Send a GET request.", rules};
  const auto arguments = tools::Arguments::read(program, words);
  if (!arguments) return report(program, arguments.error());
  const auto endpoint =
      Endpoint::open(*arguments, {"sample", "sample.url", "--sample", "SAMPLE_URL", "localhost:8079"});
  if (!endpoint) return report(endpoint.error());
  const auto body = endpoint->call("GET", arguments->text("path").value_or(""));
  if (!body) return report(body.error());
  fmt::print("{}\n", body->text());
  return 0;
}

}  // namespace highwater::services
