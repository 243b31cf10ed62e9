// How a channel reads responses, on a socket whose input the test supplies.
#include "common/link/channel.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/protocol/messages/api_versions_response.h"

namespace highwater::link {
namespace {

struct Input {
  std::string bytes;
  io::Promise<io::IoStatus> reader;
  int reads = 0;
};

class ScriptedSocket final : public io::Socket {
 public:
  ScriptedSocket(io::Reactor& reactor, Input& input) : reactor_(reactor), input_(input) {}

  io::Future<io::IoStatus> readable() override {
    if (!input_.bytes.empty()) return io::Future<io::IoStatus>::ready({});
    auto [promise, future] = reactor_.make_future<io::IoStatus>();
    input_.reader = std::move(promise);
    return std::move(future);
  }
  io::IoResult<std::optional<std::size_t>> try_read(MutableBytes buffer) override {
    ++input_.reads;
    if (input_.bytes.empty()) return std::nullopt;
    const std::size_t count = std::min(buffer.size(), input_.bytes.size());
    std::ranges::copy(as_bytes(input_.bytes).first(count), buffer.begin());
    input_.bytes.erase(0, count);
    return count;
  }
  io::IoResult<std::size_t> try_write(std::span<const ByteView> pieces) override { return pieces.front().size(); }
  io::Future<io::IoStatus> writable() override { std::abort(); }
  io::IoResult<std::size_t> try_send(std::span<const ByteView>, const FilePart&) override { std::abort(); }
  void shutdown_write() override {}
  void close() override {}
  io::Address peer() const override { return {}; }
  io::Address local() const override { return {}; }
  void detach() override {}

 private:
  io::Reactor& reactor_;
  Input& input_;
};

// Its clock stands still.
class ScriptedReactor final : public io::Reactor, private io::Network {
 public:
  void arrive(std::string_view bytes) {
    input.bytes += bytes;
    if (input.reader.pending() && !bytes.empty()) input.reader.complete({});
    REQUIRE(run_ready(1000));
  }

  Instant now() const override { return {}; }
  WallTime wall_now() const override { return {}; }
  WallTime expiry_now() const override { return {}; }
  io::Network& network() override { return *this; }
  io::FileSystem& files() override { std::abort(); }
  Random& random() override { std::abort(); }
  io::Future<io::Done> sleep_until(Instant) override {
    auto [promise, future] = make_future<io::Done>();
    timers_.push_back(std::move(promise));
    return std::move(future);
  }
  void post(std::move_only_function<void()>) override { std::abort(); }
  bool offload(std::move_only_function<void()>, std::move_only_function<void()>) override { return false; }

  Input input;

 private:
  using Connected = io::IoResult<std::unique_ptr<io::Socket>>;

  io::IoResult<std::unique_ptr<io::Listener>> listen(io::Address, io::ListenOptions) override { std::abort(); }
  io::Future<Connected> connect(io::Address, Duration) override {
    return io::Future<Connected>::ready(std::make_unique<ScriptedSocket>(*this, input));
  }
  io::IoStatus adopt(io::Socket&) override { std::abort(); }

  std::vector<io::Promise<io::Done>> timers_;
};

std::string frame_of(std::int32_t correlation_id, ByteView body) {
  wire::Writer writer;
  writer.i32(static_cast<std::int32_t>(4 + body.size()));
  writer.i32(correlation_id);
  const std::vector<std::uint8_t> header = writer.flatten();
  return std::string(header.begin(), header.end()) + std::string(body.begin(), body.end());
}

std::string body_of(std::size_t size) {
  std::string body(size, '\0');
  for (std::size_t i = 0; i < size; ++i) body[i] = static_cast<char>(i % 251);
  return body;
}

struct Scene {
  Scene() {
    tasks.spawn(open());
    wire::Writer versions;
    encode(versions, messages::ApiVersionsResponse(), messages::ApiVersionsResponse::highest_version);
    reactor.arrive(frame_of(0, versions.flatten()));
    REQUIRE(channel.usable());
  }

  io::Task<void> open() {
    const LinkResult<void> opened = co_await channel.open();
    CHECK(opened.has_value());
  }

  // Sends a request, and returns the frame of a response with this body.
  std::string ask(const std::string& body) {
    Channel::Outgoing request = channel.begin(api::ApiKey::heartbeat, 0);
    std::string frame = frame_of(request.correlation_id, as_bytes(body));
    tasks.spawn(take(channel.exchange(std::move(request))));
    return frame;
  }

  io::Task<void> take(io::Future<LinkResult<Answer>> response) {
    auto answer = co_await std::move(response);
    answers.push_back(std::move(answer));
  }

  // Only now, so that a buffer that was used again meanwhile shows.
  std::vector<std::string> bodies() const {
    std::vector<std::string> found;
    for (const LinkResult<Answer>& answer : answers)
      found.push_back(answer.has_value() ? std::string(answer->body.begin(), answer->body.end()) : "failed");
    return found;
  }

  ScriptedReactor reactor;
  Channel channel{reactor, {}, {}};
  std::vector<LinkResult<Answer>> answers;
  io::TaskGroup tasks{reactor.ready()};
};

TEST_CASE("small responses that arrive together cost one read") {
  Scene scene;
  const std::vector<std::string> bodies = {body_of(60), body_of(17'000), body_of(0)};
  std::string stream;
  for (const std::string& body : bodies) stream += scene.ask(body);
  const int before = scene.reactor.input.reads;
  scene.reactor.arrive(stream);
  CHECK(scene.reactor.input.reads - before == 1);
  CHECK(scene.bodies() == bodies);
}

TEST_CASE("responses arrive whole wherever the stream is cut") {
  const std::vector<std::string> bodies = {body_of(5), body_of(7), body_of(0)};
  for (std::size_t first = 0; first <= 36; ++first) {
    for (std::size_t second = first; second <= 36; ++second) {
      Scene scene;
      std::string stream;
      for (const std::string& body : bodies) stream += scene.ask(body);
      REQUIRE(stream.size() == 36);
      scene.reactor.arrive(stream.substr(0, first));
      scene.reactor.arrive(stream.substr(first, second - first));
      scene.reactor.arrive(stream.substr(second));
      REQUIRE(scene.bodies() == bodies);
    }
  }
}

TEST_CASE("responses arrive whole wherever the read buffer ends") {
  for (std::size_t size = 32'600; size <= 32'800; ++size) {
    Scene scene;
    const std::vector<std::string> bodies = {body_of(size), body_of(9), body_of(40'000), body_of(3)};
    std::string stream;
    for (const std::string& body : bodies) stream += scene.ask(body);
    scene.reactor.arrive(stream);
    REQUIRE(scene.bodies() == bodies);
  }
}

TEST_CASE("a size beyond the limit closes the channel, behind the responses before it") {
  Scene scene;
  const std::string good = scene.ask("good");
  scene.ask("lost");
  scene.reactor.arrive(good + "\x7f\xff\xff\xff");
  CHECK(scene.bodies() == std::vector<std::string>{"good", "failed"});
  CHECK(scene.answers.back().error() == LinkError::malformed);
  CHECK(!scene.channel.usable());
}

}  // namespace
}  // namespace highwater::link
