#include "connect/runtime/cluster/job_metrics.h"

#include <functional>
#include <set>

#include "common/http/message.h"

namespace highwater::connect {
namespace {

struct CounterMetric {
  std::string_view name;
  std::string_view help;
  std::atomic<std::int64_t> TaskCounters::* counter;
};

constexpr CounterMetric counter_metrics[] = {
    {"highwater_connect_records_read_total", "Records that a task read from its source or from Kafka.",
     &TaskCounters::read},
    {"highwater_connect_records_written_total", "Records that a task passed to its target or to Kafka.",
     &TaskCounters::written},
    {"highwater_connect_records_skipped_total", "Bad records skipped because of errors.tolerance.",
     &TaskCounters::skipped},
    {"highwater_connect_dead_letters_total", "Records sent to the dead letter queue.", &TaskCounters::dead_letters},
    {"highwater_connect_retries_total", "Back-offs after an error.", &TaskCounters::retries},
    {"highwater_connect_commits_total", "Successful offset commits.", &TaskCounters::commits}};

void write_job(metrics::TextWriter& out, const metrics::Labels& common, const JobId& id, const JobStatus& status,
               const TaskCounters* counters) {
  const std::string state = http::to_lower(state_name(status.state));
  metrics::Labels labels = common.with("connector", id.connector);
  if (!id.is_task())
    return out.gauge("highwater_connect_connector_state", "1 for the connector's current state.")
        .add(labels.with("state", state), 1);
  labels = labels.with("task", std::to_string(id.task));
  out.gauge("highwater_connect_task_state", "1 for the task's current state.").add(labels.with("state", state), 1);
  out.gauge("highwater_connect_task_retrying", "1 while a task waits for another system.")
      .add(labels, status.is_retrying ? 1 : 0);
  if (status.lag)
    out.gauge("highwater_connect_lag_records", "Records that a sink or a mirror has yet to process.")
        .add(labels, *status.lag);
  if (status.lag_bytes)
    out.gauge("highwater_connect_lag_bytes", "Bytes that a source task has yet to read.")
        .add(labels, *status.lag_bytes);
  out.gauge("highwater_connect_gaps",
            "Gaps in a task's status: cases where table changes may be missing from the topic or target.")
      .add(labels, status.gaps.count());
  std::set<std::string_view> tables;
  for (const TableGap& gap : status.gaps.listed())
    if (tables.insert(gap.table).second)
      out.gauge("highwater_connect_table_gap",
                "1 for a table whose changes may be missing from the topic or target (a gap).")
          .add(labels.with("table", gap.table), 1);
  if (counters == nullptr) return;
  for (const auto& [name, help, counter] : counter_metrics)
    out.counter(name, help).add(labels, (counters->*counter).load());
}

}  // namespace

void write_job_metrics(metrics::TextWriter& out, const metrics::Labels& common, const LocalJobs& jobs) {
  jobs.for_each(std::bind_front(write_job, std::ref(out), std::cref(common)));
}

}  // namespace highwater::connect
