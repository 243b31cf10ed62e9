// One cluster as a tool sees it: blocking calls, one after the other, on a reactor of the tool's own. A call is
// repeated over lost connections until its time is over, as Apache's admin client does; what a broker answers is the
// tool's to judge. Kafka: KafkaAdminClient, AdminClientConfig.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "client/cluster/cluster.h"
#include "foundation/base/properties.h"
#include "foundation/wire/reader.h"
#include "io/linux/linux_reactor.h"
#include "link/channel.h"
#include "tools/frame/arguments.h"
#include "tools/frame/options.h"
#include "tools/frame/refusal.h"

namespace highwater::tools {

// Where a tool connects and how. `properties` are those of --command-config.
struct Connection {
  enum class To : std::uint8_t { brokers, controllers } to = To::brokers;
  std::string servers;  // host:port, separated by commas
  Properties properties;
  bool creates_topics = false;  // brokers may make a topic that is asked for, as for producers and consumers
  // Scripts get what Apache's tools say when no node answers, after the whole time of a call; people soon a sentence.
  enum class Audience : std::uint8_t { scripts, people } audience = Audience::scripts;
};

// The file of --command-config and options like it.
Outcome<Properties> read_command_config(const std::optional<std::string>& path);
// Of a tool that takes --bootstrap-server or --bootstrap-controller, and --command-config.
Outcome<Connection> read_connection(const Options& options);
Outcome<Connection> read_connection(const Arguments& arguments);

// A decoded answer; its views lie in the frame.
template <class Response>
struct Reply {
  Slice frame;
  Response value;
  std::int16_t version = 0;
};

// How a call is named in Kafka's timeouts, as in "listTopics", and the newest version of its request that the caller
// fills.
struct Call {
  Call(const char* told) : name(told) {}       // NOLINT: most calls are but a name
  Call(std::string_view told) : name(told) {}  // NOLINT
  Call(const char* told, std::int16_t version) : name(told), newest(version) {}

  std::string_view name;
  std::int16_t newest = INT16_MAX;
};

// A question that is asked again, after longer and longer pauses, until the time of a call is over.
class Attempts {
 public:
  Attempts(io::LinuxReactor& reactor, Duration limit) : reactor_(&reactor), deadline_(reactor.now() + limit) {}
  // Pauses; false when there is no time left.
  bool again();

 private:
  io::LinuxReactor* reactor_;
  Instant deadline_;
  Duration pause_ = Duration::from_ms(100);
};

class Session {
 public:
  // Refuses addresses that are none, and settings that this client does not have.
  static Outcome<std::unique_ptr<Session>> open(const Connection& connection);
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  client::Cluster& cluster() { return *cluster_; }
  io::LinuxReactor& reactor() { return *reactor_; }
  bool to_controllers() const { return to_ == Connection::To::controllers; }

  // Runs the reactor until the value is there.
  template <class T>
  T wait(io::Future<T> future) {
    reactor_->run_until([&future] { return future.is_ready(); }, forever);
    return std::move(future).operator co_await().await_resume();
  }
  template <class T>
  T wait(io::Task<T> task) {
    std::optional<T> result;
    io::TaskGroup running(reactor_->ready());
    running.spawn(keep(std::move(task), result));
    reactor_->run_until([&result] { return result.has_value(); }, forever);
    return std::move(*result);
  }
  // Nothing when the reactor was stopped before the task had ended; its frame is gone then.
  template <class T>
  std::optional<T> wait_unless_stopped(io::Task<T> task) {
    std::optional<T> result;
    io::TaskGroup running(reactor_->ready());
    running.spawn(keep(std::move(task), result));
    reactor_->run_until([&result] { return result.has_value(); }, forever);
    return result;
  }
  // Says once what a person can do about a node that does not answer; no_node is any.
  void tell_trouble(NodeId node, link::LinkError error);
  // Connects to a broker, once; or says the same as tell_trouble().
  Outcome<void> reach(NodeId node);
  Attempts attempts() { return {*reactor_, call_timeout_}; }
  void limit_calls(Duration limit) { call_timeout_ = limit; }

  template <class Response, class Request>
  Outcome<Reply<Response>> ask(const Request& request, Call call) {
    return ask_node<Response>(no_node, request, call);
  }
  // One node; no_node is any broker, and of controllers the one that leads.
  template <class Response, class Request>
  Outcome<Reply<Response>> ask_node(NodeId node, const Request& request, Call call) {
    const auto key = static_cast<api::ApiKey>(Request::message_key);
    const std::int16_t stable = Request::latest_unstable ? Request::highest_version - 1 : Request::highest_version;
    const std::int16_t newest = std::min(call.newest, stable);
    const Encoder encoder = [&](link::Channel& channel) -> std::optional<link::Channel::Outgoing> {
      const std::optional<std::int16_t> version = channel.version_of(key, Request::lowest_version, newest);
      if (!version || !representable(request, *version)) return std::nullopt;
      link::Channel::Outgoing outgoing = channel.begin(key, *version);
      encode(outgoing.writer, request, *version);
      return outgoing;
    };
    Outcome<Received> received = exchange(node, encoder, call.name, Request::message_name);
    if (!received) return std::unexpected(received.error());
    Reply<Response> reply{.frame = std::move(received->answer.frame), .value = {}, .version = received->version};
    wire::Reader reader(received->answer.body);
    if (!decode(reader, reply.version, reply.value)) return std::unexpected(not_understood());
    return reply;
  }

 private:
  using Encoder = std::move_only_function<std::optional<link::Channel::Outgoing>(link::Channel&) const>;
  using ChannelPtr = std::shared_ptr<link::Channel>;
  struct Received {
    link::Answer answer;
    std::int16_t version;
  };
  static constexpr Duration forever = Duration::from_seconds(1'000'000'000);
  // For people: how long a port that takes a connection may say nothing.
  static constexpr Duration silence_max = Duration::from_seconds(10);

  Session() = default;

  template <class T>
  static io::Task<void> keep(io::Task<T> task, std::optional<T>& result) {
    result.emplace(co_await std::move(task));
  }
  Outcome<Received> exchange(NodeId node, const Encoder& encoder, std::string_view call, std::string_view request);
  client::ClientResult<ChannelPtr> channel(NodeId node);
  // wait() for a connection, but not for longer than people like to.
  template <class T>
  client::ClientResult<T> wait_for_node(io::Task<client::ClientResult<T>> task) {
    if (!for_people_) return wait(std::move(task));
    std::optional<client::ClientResult<T>> result;
    io::TaskGroup running(reactor_->ready());
    running.spawn(keep(std::move(task), result));
    if (reactor_->run_until([&result] { return result.has_value(); }, silence_max)) return std::move(*result);
    return std::unexpected(client::ClientError::of(link::LinkError::timed_out));
  }
  std::string trouble(NodeId node, link::LinkError error) const;
  // The node has no such API.
  std::unexpected<Refusal> not_spoken(const link::Channel& channel, std::string_view request) const;
  static Refusal not_understood();

  std::unique_ptr<io::LinuxReactor> reactor_;
  std::unique_ptr<client::Cluster> cluster_;
  Connection::To to_ = Connection::To::brokers;
  std::string servers_;  // as they were typed
  Duration call_timeout_ = Duration::from_seconds(60);
  bool for_people_ = false;
  bool trouble_told_ = false;
};

}  // namespace highwater::tools
