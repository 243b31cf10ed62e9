// Responses whose client is slow: the memory that they take in the kernel, and the files that they are sent from.
#include <deque>

#include "broker/server/network/test_stage.h"

namespace highwater::server {
namespace {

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

}  // namespace highwater::server
