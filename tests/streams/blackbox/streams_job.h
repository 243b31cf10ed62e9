// What the tests of the streams runtime share. They use the broker at $SERVERS, with state below $FOLDER.
#pragma once

#include <doctest/doctest.h>
#include <highwater/streams.h>

#include <cstdint>
#include <stdexcept>
#include <string>

namespace highwater::streams::inline blackbox {

using Text = std::string;
inline constexpr Milliseconds patience(120'000);

template <class T>
T must(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().text);
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

void eventually(const std::function<bool()>& condition);
// Of the environment.
Text variable(const char* name);

// An application id with the topics ID.left, ID.right and ID.out.
struct Job {
  Job(Text name, std::int32_t count) : id(std::move(name)), partitions(count) {
    for (const char* topic : {".left", ".right", ".out"}) must(admin.create_topic({id + topic, partitions}));
  }

  Text directory(const Text& instance) const { return variable("FOLDER") + "/" + id + instance; }
  Config config(const Text& instance, Config more = {}) const {
    more.insert({*client.begin(),
                 {"application.id", id},
                 {"application.server", instance},
                 {"state.dir", directory(instance)},
                 {"processing.guarantee", "exactly_once_v2"},
                 {"commit.interval.ms", "50"},
                 {"heartbeat.interval.ms", "100"}});
    return more;
  }
  Application start(const Text& instance, Config more = {}, ApplicationOptions options = {}) const {
    return must(Application::start(topology, config(instance, std::move(more)), std::move(options)));
  }
  void count_keys() { topology.stream<Text, Text>(id + ".left").group_by_key().count({"counts"}); }
  void send_keys(int count) {
    for (int key = 0; key < count; ++key) must(producer.send({id + ".left", std::to_string(key), "x"}));
    must(producer.flush());
  }
  kafka::Consumer output() const {
    auto consumer = must(kafka::Consumer::open(
        {*client.begin(), {"isolation.level", "read_committed"}, {"auto.offset.reset", "earliest"}}));
    kafka::Partitions all;
    for (std::int32_t index = 0; index < partitions; ++index) all.insert({id + ".out", index});
    must(consumer.assign(all));
    return consumer;
  }

  Text id;
  std::int32_t partitions;
  Config client{{"bootstrap.servers", variable("SERVERS")}};
  kafka::Admin admin = must(kafka::Admin::open(client));
  kafka::Producer producer = must(kafka::Producer::open(client));
  Topology topology;
};

inline void await_consumed(const Application& application, std::uint64_t count) {
  eventually([&] {
    const Status status = application.status();
    if (status.state == State::failed) FAIL(status.error.value_or(Error{}).text);
    return status.state == State::running && status.consumed >= count;
  });
}

}  // namespace highwater::streams::inline blackbox
