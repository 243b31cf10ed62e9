#include <doctest/doctest.h>

#include "common/http/server/test_support.h"

namespace highwater::http {
namespace {

std::string head(const std::string& start, const std::string& fields = "") {
  return start + " HTTP/1.1\r\nHost: localhost\r\n" + fields + "\r\n";
}
std::string chunked(const std::string& body) { return head("POST /echo", "Transfer-Encoding: chunked\r\n") + body; }
int status_of(const std::string& response) { return response.empty() ? 0 : std::stoi(response.substr(9, 3)); }

}  // namespace

TEST_CASE("requests may be split at any byte") {
  const std::string input = chunked("2;a=b\r\nab\r\n1\r\nc\r\n0\r\nTrailer: x\r\n\r\n") + chunked("0\r\n\r\n") +
                            "\r\n" + head("POST /echo", "Content-Length: 2\r\n") + "de";
  for (std::size_t step = 1; step <= input.size(); ++step) {
    SessionFixture fixture;
    std::string output;
    for (std::size_t at = 0; at < input.size(); at += step) output += fixture.send(input.substr(at, step));
    CHECK(output.contains("\r\n\r\nabcHTTP/1.1 200"));
    CHECK(output.ends_with("\r\n\r\nde"));
    CHECK(fixture.dispatcher.budget().used() == 0);
  }
}

TEST_CASE("ambiguous or oversized framing ends the connection") {
  const std::pair<std::string, int> cases[] = {
      {head("POST /echo", "Content-Length: 1\r\nContent-Length: 2\r\n"), 400},
      {head("POST /echo", "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n"), 400},
      {head("POST /echo", "Transfer-Encoding: chunked\r\nContent-Length: 1\r\n"), 400},
      {head("POST /echo", "Transfer-Encoding: chunked, identity\r\n"), 400},
      {head("POST /echo", "Content-Length : 1\r\n"), 400},
      {head("POST /echo", "Content-Length: -1\r\n"), 400},
      {head("POST /echo", "Content-Length: 18446744073709551617\r\n"), 400},
      {head("POST /echo", "A: b\r\n c\r\n"), 400},
      {head("POST /echo", "A: b\nContent-Length: 1\r\n"), 400},
      {head("POST /echo", "Content-Length: 101\r\nExpect: 100-continue\r\n"), 413},
      {head("GET /" + std::string(1000, 'x')), 431},
      {chunked("10000000000000001\r\n"), 400},
      {chunked("1\r\nab\r\n0\r\n\r\n"), 400},
      {chunked("1;" + std::string(1000, 'x')), 400},
      {chunked("ff\r\n" + std::string(101, 'x')), 413},
      {"GET / HTTP/1.1\r\n\r\n", 400},
      {"GET / HTTP/1.1\n\n", 400},
      {"\x16\x03\x01", 400}};
  for (const auto& [input, status] : cases) {
    SessionFixture fixture;
    CHECK_MESSAGE(status_of(fixture.send(input)) == status, input);
    CHECK(fixture.state == Session::State::done);
  }
}

TEST_CASE("routing errors keep the connection, and parameters are decoded once") {
  SessionFixture fixture;
  CHECK(status_of(fixture.send(head("GET /items"))) == 404);
  CHECK(status_of(fixture.send(head("GET /items/%ff"))) == 400);
  CHECK(status_of(fixture.send(head("GET /items/a?b=%"))) == 400);
  CHECK(fixture.send(head("GET /echo")).contains("Allow: POST\r\n"));
  CHECK(fixture.send(head("GET //items/a%2F%252F+/")).ends_with("\r\n\r\na/%2F+"));
  CHECK(fixture.send(head("HEAD http://localhost/items/abc")).ends_with("Content-Length: 3\r\nName: abc\r\n\r\n"));
  CHECK(!fixture.send(head("HEAD /items/a%0D%0AInjected:%201")).contains("Injected"));
}

TEST_CASE("the router prefers literals and backtracks to parameters") {
  Router router;
  for (const char* pattern : {"/{rest...}", "/a/{x}/c", "/a/b", "/a/{y}"}) router.add("GET", pattern, {});
  const std::pair<const char*, std::vector<Field>> cases[] = {{"/a/b", {}},
                                                              {"/a/b/c", {{"x", "b"}}},
                                                              {"/a/z", {{"y", "z"}}},
                                                              {"/a/b/d", {{"rest", "a/b/d"}}},
                                                              {"/", {{"rest", ""}}}};
  for (const auto& [path, parameters] : cases) {
    Request request{"GET", std::string(path) + "?q=+a%2B&q"};
    CHECK(router.match(request).status == 200);
    CHECK(request.path_parameters == parameters);
    CHECK(request.query_all("q") == std::vector<std::string>{" a+", ""});
  }
}

TEST_CASE("web pages of other origins are refused") {
  using enum OriginVerdict;
  const Field local{"Host", "localhost:8081"};
  const Field named{"Host", "registry.test"};
  const struct {
    Headers headers;
    OriginVerdict on_loopback, on_network;
  } cases[] = {{{local}, accepted, accepted},
               {{local, {"Origin", "http://localhost:8081"}}, accepted, accepted},
               {{local, {"Origin", "http://localhost:8082"}}, foreign_origin, foreign_origin},
               {{local, {"Origin", "null"}}, foreign_origin, foreign_origin},
               {{local, {"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Dest", "image"}}, foreign_origin, foreign_origin},
               {{local, {"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Dest", "document"}}, accepted, accepted},
               {{named}, unknown_host, accepted},
               {{named, {"Origin", "http://registry.test"}}, unknown_host, unknown_host},
               {{local, named}, malformed_host, malformed_host},
               {{{"Host", "a@localhost"}}, malformed_host, malformed_host}};
  for (const auto& [headers, on_loopback, on_network] : cases) {
    const Request request{.method = "GET", .headers = headers, .peer = std::make_shared<Peer>()};
    CHECK(check_origin({}, {.is_loopback = true}, request) == on_loopback);
    CHECK(check_origin({}, {.is_loopback = false}, request) == on_network);
  }
}

TEST_CASE("a trickle of bytes does not extend the read timeout") {
  for (const std::string& start : {std::string("GET /"), head("POST /echo", "Content-Length: 99\r\n")}) {
    SessionFixture fixture;
    fixture.send(start);
    for (int second = 1; second <= 10; ++second) {
      fixture.dispatcher.set_time(Instant{} + Duration::from_seconds(second));
      CHECK(status_of(fixture.send("x")) == (second < 10 ? 0 : 408));
    }
  }
}

TEST_CASE("a body beyond the memory limit gets a 413 and is freed") {
  SessionFixture fixture({.memory_bytes = 10'000});
  CHECK(status_of(fixture.send(head("POST /echo", "Content-Length: 99999\r\nExpect: 100-continue\r\n"))) == 100);
  fixture.send(std::string(10'000, 'x'));
  CHECK(status_of(fixture.send("x")) == 413);
  fixture.session.reset();
  CHECK(fixture.dispatcher.budget().used() == 0);
}

TEST_CASE("a streamed body waits for its reader") {
  SessionFixture fixture;
  fixture.send(head("POST /hold", "Content-Length: 999999\r\n") + std::string(stream_window_bytes, 'x'));
  fixture.send("y");
  CHECK(fixture.buffers.input.size() == 1);
  std::string body;
  CHECK(fixture.held->read(body, {}) == ReadStatus::data);
  CHECK(fixture.held->read(body, {}) == ReadStatus::timeout);
  fixture.buffers.input_ended = true;
  fixture.send();
  CHECK(fixture.held->read(body, {}) == ReadStatus::data);
  CHECK(fixture.held->read(body, {}) == ReadStatus::closed);
  CHECK(body.ends_with("xy"));
}

TEST_CASE("an unfinished response never looks complete") {
  SessionFixture fixture({.stream_backlog_bytes = 2});
  int closes = 0;
  fixture.send(head("GET /hold"));
  fixture.held->on_close([&] { ++closes; });
  fixture.held->begin({.body = "abc"});
  SUBCASE("dropped") { fixture.held.reset(); }
  SUBCASE("backlog") { CHECK(!fixture.held->write("d")); }
  CHECK(fixture.send().ends_with("3\r\nabc\r\n"));
  CHECK(fixture.state == Session::State::done);
  fixture.session.reset();
  CHECK(closes == 1);
}

}  // namespace highwater::http
