// Any bytes on a connection, in pieces of the size that the first byte selects. All memory must be returned.
#include "common/foundation/base/check.h"
#include "common/http/server/test_support.h"
#include "tests/fuzz/target.h"

namespace highwater::fuzz {

static void run(ByteView input) {
  if (input.empty()) return;
  http::SessionFixture fixture;
  const std::size_t step = std::size_t{input[0]} + 1;
  for (std::size_t at = 1; at < input.size(); at += step) {
    fixture.send(as_text(input).substr(at, step));
    if (!fixture.held) continue;
    std::string part;
    fixture.held->begin({});
    if (fixture.held->read(part, {}) == http::ReadStatus::end) fixture.held->finish();
    fixture.held->write(part);
  }
  fixture.dispatcher.set_time(Instant{} + Duration::from_seconds(100));
  fixture.send();
  fixture.session.reset();
  HW_CHECK(!fixture.held || fixture.held->is_closed());
  fixture.held.reset();
  HW_CHECK(fixture.dispatcher.budget().used() == 0);
}

static std::vector<Input> seeds() {
  const auto frame = [](char type, char flags, char stream, const std::string& payload) {
    return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} + payload;
  };
  const auto post = [&](char stream, const std::string& path) {
    return frame(1, 4, stream, "\x83\x86\x01\x09localhost\x04\x05" + path) + frame(0, 1, stream, "body");
  };
  const std::string http2 =
      "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, "") + post(3, "/echo") + post(5, "/hold");
  const std::string host = " HTTP/1.1\r\nHost: localhost\r\n";
  std::vector<Input> inputs;
  for (const std::string& text :
       {"GET /items/a%2Fb?c=d" + host + "Origin: http://localhost\r\n\r\n",
        "POST /echo" + host + "Content-Length: 2\r\nExpect: 100-continue\r\n\r\nab",
        "PUT /hold" + host + "Transfer-Encoding: chunked\r\n\r\n1;a=\"b\"\r\nc\r\n0\r\nD: e\r\n\r\n",
        "GET /hold" + host + "Upgrade: h2c\r\nHTTP2-Settings: AAMAAABk\r\n\r\n" + http2, http2}) {
    for (const char step : {'\0', '\x7f'}) {
      const std::string bytes = step + text;
      inputs.emplace_back(bytes.begin(), bytes.end());
    }
  }
  return inputs;
}

static const Registration registration(run, seeds);

}  // namespace highwater::fuzz
