// The way of some source tables through their connectors and topics into one table of a sink.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "connect/verify/comparison/table_comparison.h"
#include "connect/verify/record_keys.h"
#include "connect/verify/source.h"
#include "connect/verify/target.h"
#include "connect/verify/topics.h"

namespace highwater::connect::verify {

// A source table. Its connector and source outlive it.
struct Feed {
  Connector* connector = nullptr;
  Source* source = nullptr;
  SourceTable table;
};

// What the pipeline does with a table's records.
struct Trace {
  Sample sample;  // its probe has passed the transforms
  std::string topic;
  std::vector<Landing> writes;  // none if the sink does not get the records
  std::vector<Landing> removals;
};

// `reads` tells whether the sink reads a topic. A fatal error says why the pipeline cannot be followed.
TaskResult<Trace> trace(const Feed& feed, const Connector& sink, Target& target,
                        const std::function<bool(const std::string&)>& reads);

class TableRoute final : public comparison::Route {
 public:
  using OnWait = std::function<void(const std::string& connector)>;
  struct Writers {
    std::vector<Feed> feeds;
    std::set<std::string> topics;
    std::string others;  // as Plan::other_writers
  };

  // The sink and the target outlive the object.
  TableRoute(Writers writers, Connector& sink, Target& target, std::string copy, OnWait on_wait);

  TaskResult<comparison::Plan> plan() override;
  TaskResult<> watch() override;
  TaskResult<bool> changed_keys(const std::function<void(const std::string&)>& on_key) override;
  TaskResult<> mark() override;
  TaskResult<std::string> obstacle() override;
  TaskResult<> request_rows(const comparison::Plan& plan, std::size_t source, std::span<const Key> keys) override;

 private:
  bool is_for_another_table(const Record& record);

  std::vector<Feed> feeds_;
  std::string other_writers_;
  Connector& sink_;
  Target& target_;
  std::string copy_;
  Topics topics_;
  OnWait on_wait_;
  std::vector<std::vector<KeyPart>> key_parts_;  // by feed, from the last plan, like the next
  std::vector<Places> event_keys_;
  kafka::Offsets watched_;
  std::optional<kafka::Offsets> marked_;  // the ends of the topics, once the sources have passed their marks
};

}  // namespace highwater::connect::verify
