// Turns the shapes of a source's tables into their definitions, as the transforms and converters leave them, and
// creates the topics of those tables. It serves one run of a task.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "connect/api/capture_task.h"
#include "connect/runtime/tasks/table_definitions.h"
#include "connect/runtime/tasks/task_runner.h"
#include "connect/runtime/tasks/topic_histories.h"

namespace highwater::connect {

class TableDescriber {
 public:
  // The references outlive it.
  TableDescriber(TaskRunner& runner, const kafka::Runtime& runtime, TopicHistories& histories)
      : runner_(runner), runtime_(runtime), histories_(histories) {}

  // It may block if the shapes have changed.
  void describe(const CaptureTask& task, const TableShapes& shapes);
  const SharedDefinitions& definitions() const { return definitions_; }

 private:
  struct Described {
    std::shared_ptr<const TableShape> shape;
    std::string topic = {};
    std::shared_ptr<const DefinedTable> table = {};  // null if its records are not change events
  };

  Described transform(std::shared_ptr<const TableShape> shape);
  void create_topics(std::map<std::string, RowKey> topics);

  TaskRunner& runner_;
  const kafka::Runtime& runtime_;
  TopicHistories& histories_;
  TableShapes shapes_;
  std::map<std::string, Described> described_;  // by table; it stays while that is in doubt
  SharedDefinitions definitions_;
};

}  // namespace highwater::connect
