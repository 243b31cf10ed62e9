// A tool's connection to a cluster. It owns the reactor, runs the client's tasks to completion, and words their errors
// as Apache's tools do. Routing and retries are in client/admin.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "client/admin/client.h"
#include "client/cluster/cluster.h"
#include "common/foundation/base/properties.h"
#include "common/foundation/base/retry.h"
#include "common/io/linux/linux_reactor.h"
#include "common/link/channel.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/options.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

namespace admin = client::admin;

// Where a tool connects and how. `properties` are those of --command-config.
struct Connection {
  enum class To : std::uint8_t { brokers, controllers } to = To::brokers;
  std::string servers;  // host:port, separated by commas
  Properties properties;
  bool creates_topics = false;  // brokers may make a topic that is asked for, as for producers and consumers
  // Scripts get what Apache's tools say when no node answers, after the whole time of a call; people soon a sentence.
  enum class Audience : std::uint8_t { scripts, people } audience = Audience::scripts;
  std::string_view config_option = "--command-config";  // a literal, for hints
  // What the command works on, if that is one topic or group. People are told them in a denial.
  std::string topic = {};
  std::string group = {};
};

// The file of --command-config and options like it.
Outcome<Properties> read_command_config(const std::optional<std::string>& path);
// Of a tool that takes --bootstrap-server or --bootstrap-controller, and --command-config.
Outcome<Connection> read_connection(const Options& options);
Outcome<Connection> read_connection(const Arguments& arguments);

// Paces a tool that polls for a state of the cluster, such as a new replica. Not for retrying failed requests.
class Attempts {
 public:
  Attempts(io::LinuxReactor& reactor, Duration limit)
      : reactor_(&reactor), retry_({Duration::from_ms(100), Duration::from_seconds(1)}, reactor.now() + limit) {}
  // Pauses; false when there is no time left.
  bool again();

 private:
  io::LinuxReactor* reactor_;
  Retry retry_;
};

class Session final : private admin::RetryListener {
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
  Attempts attempts() { return {*reactor_, options_.call_timeout}; }
  void limit_calls(Duration limit) { options_.call_timeout = limit; }

  admin::Client admin() { return {cluster_.get(), options_, this}; }
  // `name` is the call's name in the timeout messages of Apache's client, such as "listTopics".
  // `topic` is the one that the call was about, if it may differ from the connection's.
  Refusal refusal(const admin::Error& error, std::string_view name, std::string_view topic = {}) const;
  // For people, adds the missing right to a denial.
  Refusal explain(Refusal refusal, std::string_view name, std::string_view topic = {}) const;

  // Runs an admin call.
  template <class T>
  Outcome<T> call(std::string_view name, io::Task<admin::Result<T>> task, std::string_view topic = {}) {
    if (const Outcome<void> probed = probe(); !probed) return std::unexpected(probed.error());
    admin::Result<T> result = wait(std::move(task));
    if (!result) return std::unexpected(refusal(result.error(), name, topic));
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return std::move(*result);
    }
  }
  // The first error among per-item results.
  template <class Key, class Value>
  Outcome<void> check(std::string_view name, const admin::Results<Key, Value>& results) const {
    for (const auto& [key, result] : results) {
      if (result) continue;
      std::string_view topic;
      if constexpr (std::is_same_v<Key, admin::Partition>) topic = key.topic;
      return std::unexpected(refusal(result.error(), name, topic));
    }
    return {};
  }

 private:
  using ChannelPtr = std::shared_ptr<link::Channel>;
  static constexpr Duration forever = Duration::from_seconds(1'000'000'000);
  // For people: how long a port that takes a connection may say nothing.
  static constexpr Duration silence_max = Duration::from_seconds(10);

  Session() = default;

  template <class T>
  static io::Task<void> keep(io::Task<T> task, std::optional<T>& result) {
    result.emplace(co_await std::move(task));
  }
  void on_retry(const admin::Error& error) override;
  // The short verbs give up early on a port that accepts connections and stays silent.
  Outcome<void> probe();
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

  std::unique_ptr<io::LinuxReactor> reactor_;
  std::unique_ptr<client::Cluster> cluster_;
  Connection::To to_ = Connection::To::brokers;
  std::string servers_;  // as they were typed
  std::string_view config_option_;
  std::string topic_;
  Properties settings_;  // resolved, with the connection's group as group.id
  admin::Options options_;
  bool for_people_ = false;
  bool trouble_told_ = false;
};

}  // namespace highwater::tools
