// Applies changelogs to the stores of one worker's restoring and standby tasks. It has a consumer only while there is
// something to read or to wait for.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "streams/runtime/instance.h"

namespace highwater::streams {

// Calls `visit` with each run of consecutive records of one partition.
template <class Visit>
void for_each_run(const kafka::Records& records, Visit visit) {
  for (const kafka::Received* first = records.begin(); first != records.end();) {
    const kafka::Received* end = std::find_if(first, records.end(), [first](const kafka::Received& record) {
      return record.partition != first->partition ||
             (record.topic.data() != first->topic.data() && record.topic != first->topic);
    });
    visit(kafka::Partition{std::string(first->topic), first->partition}, std::span(first, end));
    first = end;
  }
}

// They include open transactions: one that commits is part of the state.
Result<kafka::Offsets> uncommitted_ends(const Instance& instance, const kafka::Partitions& partitions);

class Restorer {
 public:
  // `wake` announces that poll() has work. `turn` names the worker's ReadTurn.
  Restorer(Instance& instance, std::function<void()> wake, std::string turn)
      : instance_(instance), wake_(std::move(wake)), turn_(std::move(turn)) {}

  // Replaces the set of tasks, and lists the ends of their changelogs.
  Result<void> follow(std::span<SharedTask* const> tasks);
  Result<void> release(const SharedTask& task);
  // Does not wait. Returns whether there were records, or saved entries to convert.
  Result<bool> poll();
  std::int64_t lag(const SharedTask& task) const;
  std::optional<Error> trouble() const { return consumer_ ? consumer_->trouble() : std::nullopt; }

 private:
  struct Changelog {
    SharedTask* task = nullptr;
    Store* store = nullptr;
    std::string topic_id;
    std::int64_t end = 0;
  };

  kafka::Partitions partitions_of(const SharedTask& task) const;
  kafka::Partitions all_partitions() const;
  Result<void> list_ends();
  Result<bool> convert_some();
  Result<void> open_consumer();
  Result<void> on_topic_event(const kafka::TopicEvent& event);

  Instance& instance_;
  std::function<void()> wake_;
  std::string turn_;
  std::map<kafka::Partition, Changelog> changelogs_;
  std::unique_ptr<kafka::Consumer> consumer_;  // from the first poll() while there are changelogs
};

}  // namespace highwater::streams
