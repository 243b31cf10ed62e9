// A session with a few routes, and without a socket or a clock.
#pragma once

#include "common/http/server/session.h"

namespace highwater::http {

struct SessionFixture final : StreamListener {
  explicit SessionFixture(Limits limits = {.header_bytes = 1000, .body_bytes = 100}) : options{.limits = limits} {
    router.add("POST", "/echo", [](const Request& request) { return Response::text(200, request.body); },
               {.run = Run::loop, .accepts = {.members = "*"}});
    router.add_async("*", "/hold", [this](const ExchangePtr& exchange) { held = exchange; },
                     {Run::loop, Body::streamed});
    router.add("GET", "/items/{name}",
               [](const Request& request) {
                 return Response{.body = request.parameter("name"), .headers = {{"Name", request.parameter("name")}}};
               },
               {.run = Run::loop, .accepts = {"c"}});
  }

  void on_stream_change() override {}

  // Returns the new output.
  std::string send(std::string_view input = {}) {
    buffers.input.append(input);
    if (state != Session::State::done) state = session->process();
    return std::string(std::exchange(buffers.output, {}).view());
  }

  ServerOptions options;
  Router router;
  Dispatcher dispatcher{options, router};
  ListenerScope scope;
  RequestSource source{std::make_shared<Peer>(), &scope, this};
  SessionBuffers buffers;
  ExchangePtr held;
  std::unique_ptr<Session> session = make_session(dispatcher, source, buffers);
  Session::State state = Session::State::idle;
};

}  // namespace highwater::http
