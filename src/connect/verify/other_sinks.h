// Finds the other sinks of the cluster that write a copy. Their databases are only asked when someone needs to know.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "connect/verify/survey.h"

namespace highwater::connect::verify {

class OtherSinks {
 public:
  // For each sink that writes a compared copy, before its state is checked.
  using OnWriter = std::function<TaskResult<>(Connector& sink)>;
  // The environment and the pace outlive the object.
  OtherSinks(const TaskEnvironment& environment, std::span<const SinkAndSources> candidates, comparison::Pace& pace,
             const std::stop_token& cancellation, OnWriter on_writer);

  // `feeds` are the known ones of one copy. A sink that cannot be reached is left out, so its rows count as those of an
  // unknown writer.
  TableRoute::Writers writers_beside(std::span<const Feed> feeds);
  const std::deque<Survey>& surveys() const { return surveys_; }

 private:
  struct Written {
    Survey* survey = nullptr;
    const std::vector<Feed>* feeds = nullptr;
  };

  void run_surveys();

  comparison::Pace& pace_;
  OnWriter on_writer_;
  std::deque<Survey> surveys_;
  bool has_run_ = false;
  std::multimap<std::string, Written> copies_;  // by Target::full_name()
};

}  // namespace highwater::connect::verify
