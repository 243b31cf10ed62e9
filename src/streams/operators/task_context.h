// What a processor of this project can do beyond the public ProcessorContext: hold results back until a flush, and
// spread the work of one record over several commits.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>

#include "streams/operators/task.h"

namespace highwater::streams {

class TaskContext : public ProcessorContext {
 public:
  enum class Priority : std::uint8_t { before_parents, last };

  // For the context that Graph::process() passes.
  static TaskContext& of(ProcessorContext& context) { return static_cast<TaskContext&>(context); }

  // The index of one of the graph's topics.
  std::size_t topic_named(std::string_view name) {
    const std::vector<TopicSpec>& topics = task().plan().graph.topics;
    return static_cast<std::size_t>(std::ranges::find(topics, name, &TopicSpec::name) - topics.begin());
  }

  virtual Task& task() = 0;
  // Called before each commit, after those of the parents. What it keeps back must then be in a store.
  virtual void on_flush(std::function<void()> flush) = 0;
  virtual void flush_before_next_time() = 0;
  // The task takes no record until `resume` has returned true. It may commit between the calls, so a processor stores
  // its progress, and defers again when it starts. Its parents may still forward events.
  virtual void defer(Priority priority, std::function<bool()> resume) = 0;

 protected:
  ~TaskContext() = default;
};

}  // namespace highwater::streams
