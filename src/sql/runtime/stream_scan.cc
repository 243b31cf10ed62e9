#include "sql/runtime/stream_scan.h"

#include <memory>
#include <semaphore>

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds scan_tick_interval{100};

// Once it has declined a row, tick() is false too.
class DecliningSink final : public RowSink {
 public:
  explicit DecliningSink(RowSink& sink) : sink_(sink) {}
  bool add(const PushedRow& row) override { return continues_ = sink_.add(row); }
  bool tick() override { return continues_ && sink_.tick(); }

 private:
  RowSink& sink_;
  bool continues_ = true;
};

}  // namespace

SqlResult<void> scan_stream(const PlanPtr& plan, const streams::Ends& ends, const PushContext& context) {
  DecliningSink sink(context.sink);
  HW_ASSIGN(auto reader, open_sources(*plan, context.properties, *context.user_clients, context.execution.registry));
  reader->end_at(ends);
  HW_ASSIGN(
      const StreamedQueryPtr query,
      start_push_query(plan, std::nullopt, std::move(reader),
                       {context.execution, context.settings, context.properties, context.budget, sink, context.status,
                        context.user_clients, context.server_clients, context.commands, context.queries}));
  const auto ready = std::make_shared<std::counting_semaphore<>>(0);
  query->reader().on_ready([ready] { ready->release(); });
  while (sink.tick()) {
    HW_ASSIGN(const bool has_more, query->step());
    if (query->reader().is_complete()) break;
    if (has_more) continue;
    const kafka::BlockingScope blocking;
    (void)ready->try_acquire_for(scan_tick_interval);
  }
  return {};
}

}  // namespace highwater::sql
