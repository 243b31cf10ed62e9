// Decides when each status topic gets the latest statement of one connector: at once, unless an earlier one is on its
// way, or was large. The definitions of its tables precede it. Only for the CaptureReporter's task.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "connect/runtime/cluster/definition_publisher.h"
#include "connect/runtime/tasks/ends_tracker.h"

namespace highwater::connect {

class StatementPublisher {
 public:
  // Returns false if it is too early for the record. Otherwise `done` is called.
  using Send = std::function<bool(const std::string& topic, const std::string& key, const std::string& value,
                                  kafka::OnDelivery done)>;

  // Null stands for no task.
  void follow(std::shared_ptr<EndsTracker> tracker);
  void set_destinations(const std::set<std::string>& topics);
  void on_request(const std::string& topic, std::int64_t offset);
  // See DefinitionPublisher::add_earlier().
  bool lacks_earlier_tables(const std::string& topic) const;
  void add_earlier_tables(const std::string& topic, const TableDefinitions::ByTopic& tables);
  // Sends what is due. Returns the time until more can be due without a call of `wake`.
  kafka::Milliseconds publish(const DefinitionPublisher::Writer& writer, const Send& send,
                              const std::function<void()>& wake);

  // Whether a destination still lacks the statement of this span, although it could get one.
  bool owes(std::int64_t span) const;
  // Whether a destination waits for a statement that the task cannot make yet.
  bool is_blocked() const { return tracker_ && !destinations_.empty() && tracker_->version().span == 0; }
  bool is_too_large() const { return is_too_large_; }

 private:
  enum class Delivery : std::uint8_t { pending, done, failed };
  struct Request {
    std::int64_t number = 0;  // of the tracker
    std::int64_t offset = 0;  // in the status topic
  };
  // Times are monotonic_ms().
  struct Destination {
    std::shared_ptr<std::atomic<Delivery>> delivery = std::make_shared<std::atomic<Delivery>>(Delivery::done);
    CaptureEnds::Version sent = {};
    std::int64_t sent_ms = 0;
    std::int64_t rest_ends_ms = 0;
    std::deque<Request> requests = {};
    DefinitionPublisher definitions = {};
  };

  static std::int64_t due_ms(const Destination& destination, CaptureEnds::Version version);
  void send_to(const std::string& topic, Destination& destination, CaptureEnds::Stated stated,
               const DefinitionPublisher::Writer& writer, const DefinitionPublisher::Send& send,
               const std::function<void()>& wake);

  std::shared_ptr<EndsTracker> tracker_;
  std::map<std::string, Destination> destinations_;
  bool is_too_large_ = false;
};

}  // namespace highwater::connect
