// One worker's side of the group protocol. The assignor runs on the consumer's thread and hands its result over here.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>

#include "streams/runtime/instance.h"

namespace highwater::streams {

class GroupLink {
 public:
  using Tasks = std::map<TaskId, Affinity>;

  // `wake` announces a new assignment.
  GroupLink(Instance& instance, std::int64_t thread, std::function<void()> wake)
      : instance_(instance), thread_(thread), wake_(std::move(wake)) {}

  // This object must outlive the consumer.
  kafka::Assignor assignor();
  // A new assignment, once the consumer has exactly its partitions.
  std::optional<Result<Tasks>> take(const kafka::Partitions& owned);
  // Of the assignment that was taken last.
  std::int32_t generation() const { return generation_; }

 private:
  std::string subscription();
  Result<kafka::Assignor::Assignments> assign(const std::vector<kafka::Assignor::Member>& members,
                                              kafka::Assignor::PartitionCounts counts) const;
  Result<Tasks> accept(const kafka::Assignor::Assignment& assignment);

  Instance& instance_;
  std::int64_t thread_;
  std::function<void()> wake_;
  std::mutex mutex_;
  Tasks tasks_;
  std::optional<kafka::Assignor::Assignment> pending_;
  std::int32_t pending_generation_ = -1;
  std::int32_t generation_ = -1;
};

}  // namespace highwater::streams
