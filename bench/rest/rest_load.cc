// Sends events at a fixed rate, whether or not earlier ones are acknowledged, and prints the latency of each in
// microseconds, counted from when it was due. For bench/rest/rest.py:
//
//   rest_load RATE COUNT native SERVERS TOPIC VALUE
//   rest_load RATE COUNT http PORT REQUEST
#include <arpa/inet.h>
#include <highwater/client.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "bench/broker/latencies.h"

namespace {

namespace kafka = highwater::kafka;
using bench::now_ns;

constexpr std::int64_t second_ns = 1'000'000'000;
constexpr std::size_t connection_count = 64;

[[noreturn]] void fail(const std::string& text) {
  std::fprintf(stderr, "%s\n", text.c_str());
  std::_Exit(1);
}

timespec span_of(std::int64_t ns) { return {ns / second_ns, ns % second_ns}; }

void send_natively(std::int64_t interval, std::vector<std::int64_t>& latencies, char** words) {
  auto producer = kafka::Producer::open({{"bootstrap.servers", words[0]}, {"linger.ms", "0"}});
  const kafka::Record record{.topic = words[1], .value = words[2]};
  if (!producer || !producer->deliver(record)) fail("cannot produce");
  std::int64_t due = now_ns();
  for (std::int64_t& latency : latencies) {
    due += interval;
    const timespec at = span_of(due);
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &at, nullptr);
    const auto taken = producer->send(record, [&latency, due](const kafka::Result<kafka::Delivered>& result) {
      if (!result) fail(result.error().text);
      latency = now_ns() - due;
    });
    if (!taken) fail(taken.error().text);
  }
  producer->close();
}

int connect_to(int port) {
  const int socket_id = socket(AF_INET, SOCK_STREAM, 0);
  const sockaddr_in address{AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}};
  if (connect(socket_id, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) fail("cannot connect");
  const int on = 1;
  setsockopt(socket_id, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return socket_id;
}

// Returns true once the response is complete.
bool receive(int socket_id, std::string& response) {
  char bytes[4096];
  const ssize_t count = read(socket_id, bytes, sizeof bytes);
  if (count <= 0) fail("the proxy closed the connection");
  response.append(bytes, static_cast<std::size_t>(count));
  const std::size_t head = response.find("\r\n\r\n");
  if (head == std::string::npos) return false;
  const std::string name = "Content-Length: ";
  const std::size_t length = response.find(name);
  if (!response.starts_with("HTTP/1.1 200") || length > head) fail(response);
  return response.size() >= head + 4 + std::stoul(response.substr(length + name.size()));
}

void send_over_http(std::int64_t interval, std::vector<std::int64_t>& latencies, char** words) {
  const std::string request = words[1];
  std::vector<pollfd> sockets;
  std::vector<std::size_t> idle;
  for (std::size_t i = 0; i < connection_count; ++i) {
    sockets.push_back({connect_to(std::stoi(words[0])), POLLIN, 0});
    idle.push_back(i);
  }
  std::vector<std::string> responses(connection_count);
  std::vector<std::int64_t> dues(connection_count);
  std::int64_t due = now_ns() + 10 * interval;
  for (std::size_t sent = 0, answered = 0; answered < latencies.size();) {
    const auto can_send = [&] { return sent < latencies.size() && !idle.empty(); };
    for (; can_send() && due <= now_ns(); due += interval, ++sent, idle.pop_back()) {
      dues[idle.back()] = due;
      if (write(sockets[idle.back()].fd, request.data(), request.size()) != std::ssize(request)) fail("cannot send");
    }
    const timespec wait = span_of(can_send() ? std::max<std::int64_t>(due - now_ns(), 0) : second_ns);
    if (ppoll(sockets.data(), sockets.size(), &wait, nullptr) <= 0) continue;
    for (std::size_t i = 0; i < connection_count; ++i) {
      if (sockets[i].revents == 0 || !receive(sockets[i].fd, responses[i])) continue;
      latencies[answered++] = now_ns() - dues[i];
      responses[i].clear();
      idle.push_back(i);
    }
  }
}

}  // namespace

int main(int count, char** words) {
  const bool is_native = count == 7 && std::string(words[3]) == "native";
  if (!is_native && count != 6) return 2;
  prctl(PR_SET_TIMERSLACK, 1);
  std::vector<std::int64_t> latencies(std::stoul(words[2]));
  (is_native ? send_natively : send_over_http)(second_ns / std::stol(words[1]), latencies, words + 4);
  for (const std::int64_t latency : latencies) std::printf("%ld\n", latency / 1000);
}
