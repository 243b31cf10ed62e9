#include "sql/execution/recomputed_rows.h"

#include "sql/execution/keyed_state.h"
#include "sql/execution/relational_operators.h"

namespace highwater::sql {
namespace {

// Stores the latest timestamp of each key and window.
class UpdateTimeOperator {
 public:
  UpdateTimeOperator(streams::ProcessorContext& context, const std::string& store)
      : context_(context), state_(context, store, std::nullopt) {}

  void process(RowChange change) {
    if (change.key == nullptr) return context_.drop(streams::DropCause::null_key);
    state_.open(*change.key);
    name_.clear();
    append_number(name_, change.window.start);
    append_number(name_, change.window.end);
    std::string_view stored = state_.get(name_);
    take_later_time(change, take_number(stored), context_, std::nullopt);
    value_.clear();
    append_number(value_, change.timestamp);
    state_.put(name_, value_);
    forward(context_, change);
  }

 private:
  streams::ProcessorContext& context_;
  KeyedState state_;
  std::string name_, value_;
};

}  // namespace

std::map<kafka::Partition, kafka::Position> start_positions(const Plan& plan, const std::string& topic) {
  std::map<kafka::Partition, kafka::Position> positions;
  for (const ReadStart& start : plan.starts)
    if (start.topic == topic) positions[{topic, start.partition}] = {start.topic_id, start.offset};
  return positions;
}

streams::NodeId add_update_delay(streams::Graph& graph, streams::NodeId updates, const streams::StoreSpec& store,
                                 streams::Milliseconds delay) {
  const std::string times = store.name + "-times";
  return graph.sort_by_time(add_operator<UpdateTimeOperator>(graph, updates, times, times),
                            {store.name + "-sorted", store.format}, delay);
}

}  // namespace highwater::sql
