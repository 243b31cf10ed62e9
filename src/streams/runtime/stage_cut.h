// Where the tasks of one subtopology on one worker are in the sequence of cuts.
#pragma once

#include <cstdint>
#include <memory>

#include "streams/cuts/cut_machine.h"
#include "streams/runtime/task_inputs.h"

namespace highwater::streams {

struct StageCut {
  enum class Phase : std::uint8_t {
    idle,       // they have no order, and write nothing
    reading,    // they process their inputs up to the ends of the order
    releasing,  // they write the results that they have held back
    reporting,  // they have committed
  };

  // Of their last join.
  std::int64_t epoch = -1;
  StageShape shape = {};
  std::int64_t join = 0;  // its sequence

  Phase phase = Phase::idle;
  std::shared_ptr<const CutOrder> order = {};  // the last one that they have taken; not null unless they are idle
  bool lists_outputs = true;                   // an earlier owner may have written without reporting
  std::int64_t changed_at = 0;                 // when they last joined, took an order or reported
  std::int64_t checked_at = 0;                 // for lost input
  std::int64_t declined_at = 0;

  bool reads_source(const TaskInput& input) const {
    const auto found = shape.inputs.find(input.partition.topic);
    return found != shape.inputs.end() && found->second.empty();
  }
};

}  // namespace highwater::streams
