// Responses whose client is slow: the memory that they take in the kernel, and the files that they are sent from.
#include <deque>

#include "broker/server/network/test_stage.h"
#include "common/io/part_file.h"

namespace highwater::server {
namespace {

constexpr std::size_t scripted_file_bytes = 8 << 20;

char byte_at(std::uint64_t offset) { return static_cast<char>(offset % 251); }

// Once its pages are evicted, they never stay in the cache again.
struct ScriptedFile final : io::PartFile {
  std::size_t read(std::uint64_t offset, MutableBytes buffer) const override {
    CHECK_FALSE((is_evicted || was_truncated));
    return fill(offset, buffer);
  }
  bool is_cached(std::uint64_t, std::size_t) const override { return !is_evicted; }
  Future<io::IoResult<Slice>> load(io::Reactor&, FilePart range, std::size_t kept_bytes) const override {
    Slice bytes = Slice::allocate(++loads % 50 == 0 ? 0 : std::min(range.length, kept_bytes));
    if (!bytes.empty()) fill(range.offset, bytes.writable());
    return Future<io::IoResult<Slice>>::ready(std::move(bytes));
  }
  bool is_truncated() const override { return was_truncated; }
  bool is_deleted() const override { return was_deleted; }
  static std::size_t fill(std::uint64_t offset, MutableBytes buffer) {
    for (std::uint8_t& byte : buffer) byte = static_cast<std::uint8_t>(byte_at(offset++));
    return buffer.size();
  }

  bool is_evicted = false;
  bool was_truncated = false;
  bool was_deleted = false;
  mutable int loads = 0;
};

// The simulated socket sends only its own files, so these tests leave no room for send buffers.
ConnectionLimits always_copying() {
  ConnectionLimits limits;
  limits.memory.send_buffer_bytes = 0;
  return limits;
}

std::string read_to_end(Stage& stage, Client& client) {
  std::string received;
  std::vector<std::uint8_t> buffer(1 << 20);
  for (int step = 0; step < 1000 && received.size() < scripted_file_bytes + 8; ++step) {
    const auto count = client.socket->try_read(buffer);
    if (!count || *count == std::size_t{0}) break;
    received += as_text(ByteView(buffer).first(count->value_or(0)));
    stage.run();
  }
  return received;
}

bool is_beginning_of_file(std::string_view received) {
  for (std::size_t i = 8; i < received.size(); ++i)
    if (received[i] != byte_at(i - 8)) return false;
  return true;
}

void ask_without_reading(Stage& stage, Client& client, std::string_view name) {
  stage.clients->spawn(send_only(stage.client_process->reactor(0), client, fetch(1, name)));
  stage.kick(0);
  stage.client_process->reactor(0).kick();
  stage.run();
}

}  // namespace

TEST_CASE("large responses count as send buffers up to the limit, and further ones are sent all the same") {
  ConnectionLimits limits;
  limits.memory.send_buffer_bytes = 2 * send_buffer_charge_max;
  Stage stage(limits);
  const Server& server = *stage.program->server;
  Client reader;
  stage.connect(reader, fetch(1, "large"));
  stage.run(Duration::from_seconds(20));
  CHECK(server.send_buffer_memory().bytes == send_buffer_charge_max);
  stage.send(reader, fetch(2, "small"));
  CHECK(server.send_buffer_memory().bytes == 0);

  std::deque<Client> paused(5);
  for (Client& client : paused) ask_without_reading(stage, client, "large");
  stage.send(reader, fetch(3, "large"));
  stage.run(Duration::from_seconds(20));
  CHECK(reader.correlations() == Correlations{1, 2, 3});
  CHECK(reader.received.size() == 2 * (8 << 20) + 3 * 8);
  CHECK(server.send_buffer_memory().bytes == limits.memory.send_buffer_bytes);
  CHECK(stage.open() == 6);
  for (Client& client : paused) client.socket->close();
  stage.run();
  CHECK(server.send_buffer_memory().bytes == 0);
}

TEST_CASE("pages that are evicted while a response waits for its client are not read on the event loop") {
  Stage stage(always_copying());
  const auto file = std::make_shared<ScriptedFile>();
  stage.doors().file = {file, 0, scripted_file_bytes};
  Client slow;
  ask_without_reading(stage, slow, "file");
  stage.run(Duration::from_seconds(5));
  CHECK(file->loads == 0);
  file->is_evicted = true;
  const std::string received = read_to_end(stage, slow);
  CHECK(received.size() == scripted_file_bytes + 8);
  CHECK(is_beginning_of_file(received));
  CHECK(file->loads > 50);
  CHECK(stage.program->server->response_memory().bytes == 0);
}

TEST_CASE("a response that is not read gives up its file once that is deleted") {
  Stage stage(always_copying());
  const auto file = std::make_shared<ScriptedFile>();
  stage.doors().file = {file, 0, scripted_file_bytes};
  Client paused;
  ask_without_reading(stage, paused, "file");
  stage.run(Duration::from_seconds(100));
  CHECK(stage.open() == 1);
  file->was_deleted = true;
  stage.run(Duration::from_seconds(6));
  CHECK(stage.open() == 0);
  CHECK(file.use_count() == 1);
}

TEST_CASE(
    "a response from a file that is deleted is completed for a client that reads it, but not after a truncation") {
  for (const bool is_truncated : {false, true}) {
    Stage stage(always_copying());
    const auto file = std::make_shared<ScriptedFile>();
    stage.doors().file = {file, 0, scripted_file_bytes};
    Client slow;
    ask_without_reading(stage, slow, "file");
    file->was_deleted = true;
    file->was_truncated = is_truncated;
    const std::string received = read_to_end(stage, slow);
    CHECK((received.size() < scripted_file_bytes) == is_truncated);
    CHECK(is_beginning_of_file(received));
    CHECK(stage.open() == (is_truncated ? 0 : 1));
  }
}

}  // namespace highwater::server
