#include "common/http/client/client.h"

#include <doctest/doctest.h>

#include <future>

#include "common/http/client/idle_list.h"
#include "common/http/server/server.h"
#include "common/http/url.h"

namespace highwater::http {
namespace {

using Kind = ClientError::Kind;

// Echoes every request, except that /hold waits for the test's response.
struct Loopback {
  Loopback() {
    server->router().add("*", "/{path...}",
                         [](const Request& request) {
                           Response response{request.path() == "/moved" ? 307 : 200, "",
                                             request.method + " " + request.target + request.body, request.headers};
                           response.headers.push_back({"Location", "new"});
                           return response;
                         },
                         {.accepts = {"*", "*"}});
    server->router().add_async("GET", "/hold", [this](const ExchangePtr& exchange) { held.set_value(exchange); },
                               {.accepts = {"*", "*"}});
    server->start();
  }

  std::future<Result<Response, ClientError>> hold(ClientRequest request = {}) {
    request.url = url + "/hold";
    return std::async(std::launch::async, [this, request] { return client.send(request); });
  }

  std::promise<ExchangePtr> held;
  std::unique_ptr<Server> server = Server::listen({.listeners = {{{"127.0.0.1", 0}}}}).value();
  std::string url = Url{"http", "", "127.0.0.1", server->addresses()[0].port}.origin();
  Client client{{.authorization = "Bearer a", .response_bytes = 100}};
};

}  // namespace

TEST_CASE_FIXTURE(Loopback, "requests arrive as written, on one connection") {
  const std::string binary("a\0b", 3);
  CHECK(client.send({"PUT", url + "/a/../%2F", {}, binary}).value().body == "PUT /a/../%2F" + binary);
  CHECK(client.send({"HEAD", url}).value().body.empty());
  CHECK(client.send({"POST", url}).value().content_type.empty());
  CHECK((client.send({"DELETE", url}).value().header("Authorization") == "Bearer a"));
  CHECK((client.send({"GET", "http://u:p@" + url.substr(7)}).value().header("Authorization") == "Basic dTpw"));
  const Response moved = client.send({"GET", url + "/moved"}).value();
  CHECK(moved.status == 307);
  CHECK((moved.header("Location") == url + "/new"));
  CHECK(server->open_connections() == 1);
}

TEST_CASE("a light load keeps one connection of a burst, and the others expire") {
  const auto at = [](int seconds) { return Instant() + Duration::from_seconds(seconds); };
  IdleList<int> idle(3, Duration::from_seconds(60));
  for (const int connection : {1, 2, 3}) CHECK(idle.put(connection, at(0)).empty());
  CHECK(idle.put(4, at(0)) == std::vector{1});
  for (int second = 1; second <= 60; ++second) CHECK(idle.put(idle.take().value(), at(second)).empty());
  CHECK(idle.put(idle.take().value(), at(61)) == std::vector{2, 3});
  CHECK(idle.take().value() == 4);
  CHECK(!idle.take().has_value());
}

TEST_CASE_FIXTURE(Loopback, "failures are classified by their cause") {
  for (const ClientRequest& request : {ClientRequest{"GET /", url},
                                       {"GET", "ftp" + url.substr(4)},
                                       {"GET", url + "/\r\nA: b"},
                                       {"GET", url, {{"A", "b\r\nC: d"}}},
                                       {"GET", url, {{"A: b\r\nC", "d"}}}})
    CHECK(client.send(request).error().kind == Kind::invalid);
  CHECK(client.send({"POST", url, {}, std::string(101, 'x')}).error().kind == Kind::too_large);
  CHECK(client.send({"GET", "https" + url.substr(4)}).error().kind == Kind::tls);
  CHECK(hold({.timeout = Duration::from_ms(20)}).get().error().is_retriable());
  server->stop({});
  CHECK(Client().send({"GET", url}).error().kind == Kind::unreachable);
}

TEST_CASE_FIXTURE(Loopback, "a stream is delivered before its end") {
  std::promise<std::string> first;
  auto response = hold({.on_data = [&](std::string_view bytes) {
    first.set_value(std::string(bytes));
    return true;
  }});
  const ExchangePtr exchange = held.get_future().get();
  exchange->begin({.body = "a"});
  CHECK(first.get_future().get() == "a");
  SUBCASE("aborted") {
    exchange->abort();
    CHECK(response.get().error().kind == Kind::disconnected);
  }
  SUBCASE("cancelled") {
    client.cancel();
    CHECK(response.get().error().kind == Kind::cancelled);
  }
  CHECK(exchange->wait_closed(Duration::from_seconds(60)));
  server.reset();
  CHECK(!exchange->write("b"));
}

TEST_CASE_FIXTURE(Loopback, "a stopping server completes the open requests") {
  auto response = hold();
  const ExchangePtr exchange = held.get_future().get();
  const auto stopped = std::async(std::launch::async, [&] { server->stop(Duration::from_seconds(60)); });
  while (client.send({"GET", url})) {
  }
  exchange->respond(Response::text(200, "late"));
  CHECK(response.get().value().body == "late");
}

}  // namespace highwater::http
