// For tests: scripted brokers and one client in a simulated world. The hosts "broker" and "bootstrap" serve the same
// handlers. By default there is one broker, and every topic has three partitions.
#pragma once

#include <doctest/doctest.h>

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/cluster/settings.h"
#include "common/foundation/wire/reader.h"
#include "common/io/sim/fabric.h"
#include "common/io/sim/process.h"
#include "common/io/sim/reactor.h"
#include "common/io/sim/whole.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/api_versions_response.h"
#include "common/protocol/messages/metadata_request.h"
#include "common/protocol/messages/metadata_response.h"
#include "common/protocol/messages/request_header.h"
#include "common/protocol/messages/response_header.h"

namespace highwater::client {

class ScriptedCluster {
 public:
  explicit ScriptedCluster(const Properties& settings, std::uint64_t seed = 1) : world_(seed) {
    on<messages::MetadataRequest>([this](const auto& request) { return metadata(request); });
    for (const char* name : {"broker", "bootstrap"}) {
      Host& server = start(name);
      server.tasks.spawn(accept(server, name));
    }
    client_ = &start("client");
    SettingReader reader(settings);
    ClusterOptions options{.bootstrap = {{"bootstrap", 9092}}};
    read_cluster(reader, options);
    REQUIRE_FALSE(reader.wrong().has_value());
    cluster_.emplace(*client_->reactor, options);
  }

  template <class Request, class Handler>
  void on(Handler handler, std::int16_t highest = Request::highest_version) {
    handlers_[Request::message_key] = {highest, [handler](wire::Reader& in, wire::Writer& out, std::int16_t version) {
                                         Request request;
                                         HW_CHECK(decode(in, version, request));
                                         encode(out, handler(request), version);
                                       }};
  }
  messages::MetadataResponse metadata(const messages::MetadataRequest& request) const {
    messages::MetadataResponse response;
    response.brokers.push_back({.node_id = 1, .host = "broker", .port = 9092});
    for (const auto& wanted : *request.topics) {
      auto& topic = response.topics.emplace_back();
      topic.name = wanted.name;
      topic.topic_id = Uuid::from_halves(1, 2);
      for (const NodeId leader : leaders)
        topic.partitions.push_back(
            {.partition_index = static_cast<std::int32_t>(topic.partitions.size()), .leader_id = leader});
    }
    return response;
  }

  Cluster& cluster() { return *cluster_; }
  Instant now() const { return world_.now(); }
  void run_for(Duration time) { world_.run_for(time); }
  // Runs the world until the task has ended.
  template <class T>
  T wait(io::Task<T> task) {
    std::optional<T> result;
    client_->reactor->post([&] { client_->tasks.spawn(store(std::move(task), result)); });
    for (int step = 0; !result && step < 100'000; ++step) run_for(Duration::from_ms(10));
    REQUIRE(result.has_value());
    return std::move(*result);
  }

  std::vector<NodeId> leaders = {1, 1, 1};
  std::int16_t api_versions_highest = 4;
  messages::ApiVersionsResponse features;  // the API keys are added from the handlers
  // A handler sets these for its own response.
  bool drop_response = false;
  Duration mute;
  // Observations.
  std::string last_host;
  std::string last_client_id;
  int connections = 0;
  int closed_connections = 0;  // by the client

 private:
  struct Host : io::sim::Program {
    explicit Host(io::Reactor& own) : reactor(&own), tasks(own.ready()) {}
    io::Reactor* reactor;
    io::TaskGroup tasks;
  };
  struct Api {
    std::int16_t highest = 0;
    std::function<void(wire::Reader&, wire::Writer&, std::int16_t)> handle;
  };

  template <class T>
  static io::Task<void> store(io::Task<T> task, std::optional<T>& result) {
    result.emplace(co_await std::move(task));
  }

  Host& start(const char* name) {
    Host* host = nullptr;
    world_.add_machine({.name = name})
        .start({}, [&host](io::sim::Process& process) -> std::unique_ptr<io::sim::Program> {
          auto program = std::make_unique<Host>(process.reactor(0));
          host = program.get();
          return program;
        });
    run_for(Duration::from_ms(10));
    HW_CHECK(host != nullptr);
    return *host;
  }

  io::Task<void> accept(Host& host, std::string name) {
    auto listener = host.reactor->network().listen({"", 9092}, {16});
    for (;;) {
      auto socket = co_await (*listener)->accept();
      if (!socket.has_value()) co_return;
      ++connections;
      host.tasks.spawn(serve(*host.reactor, name, std::move(*socket)));
    }
  }

  io::Task<void> serve(io::Reactor& reactor, std::string name, std::unique_ptr<io::Socket> socket) {
    for (;;) {
      std::array<std::uint8_t, 4> prefix;
      const bool begun = co_await io::sim::read_whole(*socket, prefix);
      if (!begun) {
        ++closed_connections;
        co_return;
      }
      std::vector<std::uint8_t> frame(static_cast<std::size_t>(wire::Reader(prefix).i32()));
      const bool whole = co_await io::sim::read_whole(*socket, frame);
      if (!whole) co_return;
      last_host = name;
      const std::vector<std::uint8_t> response = respond(frame);
      const Instant unmuted = reactor.now() + std::exchange(mute, {});
      if (std::exchange(drop_response, false)) co_return;
      const bool sent = co_await io::sim::write_whole(*socket, response);
      if (!sent) co_return;
      co_await reactor.sleep_until(unmuted);
    }
  }

  std::vector<std::uint8_t> respond(ByteView frame) {
    const auto key = static_cast<api::ApiKey>(wire::Reader(frame).i16());
    const std::int16_t version = wire::Reader(frame.subspan(2)).i16();
    wire::Reader reader(frame);
    messages::RequestHeader header;
    HW_CHECK(decode(reader, api::request_header_version(key, version), header));
    last_client_id = header.client_id ? header.client_id->str() : "";
    wire::Writer writer;
    writer.i32(0);
    encode(writer, messages::ResponseHeader{header.correlation_id}, api::response_header_version(key, version));
    messages::ApiVersionsResponse versions = features;
    if (key != api::ApiKey::api_versions) {
      handlers_.at(header.request_api_key).handle(reader, writer, version);
    } else if (version > api_versions_highest) {
      versions.error_code = api::wire_code(api::ErrorCode::unsupported_version);
      versions.api_keys.push_back({header.request_api_key, 0, api_versions_highest});
      encode(writer, versions, 0);
    } else {
      for (const auto& [number, handler] : handlers_) versions.api_keys.push_back({number, 0, handler.highest});
      encode(writer, versions, version);
    }
    writer.patch_i32(0, static_cast<std::int32_t>(writer.size() - 4));
    return writer.flatten();
  }

  std::map<std::int16_t, Api> handlers_;
  io::sim::World world_;
  Host* client_ = nullptr;
  std::optional<Cluster> cluster_;
};

}  // namespace highwater::client
