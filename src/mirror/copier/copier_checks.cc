// Gathers the evidence from which a partition's machine decides where it continues.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/internal/admin.h"
#include "mirror/copier/copier.h"
#include "mirror/copier/purger.h"

namespace highwater::mirror {
namespace {

using Outcome = client::admin::MirrorAppended::Outcome;

constexpr std::size_t partitions_per_round = 2000;
constexpr std::size_t concurrent_checks = 8;  // each holds up to two responses
constexpr Duration round_interval = Duration::from_ms(20);
constexpr Duration idle_round_interval = Duration::from_ms(100);
constexpr std::int32_t persistent_failures = 6;  // about three seconds

}  // namespace

io::Task<void> Copier::check_loop() {
  for (;;) {
    if (!has_checks_) co_await checks_wanted_.wait();
    co_await source_->reactor().sleep_until(now() + round_interval);
    has_checks_ = false;
    std::vector<Check> checks;
    for (const auto& topic : topics_) {
      for (const PartitionPtr& partition : topic.second) {
        has_checks_ |= partition->needs_check;
        if (partition->needs_check && partition->check_at <= now())
          checks.push_back({{}, partition, partition->generation});
      }
    }
    if (checks.size() > partitions_per_round) {
      std::ranges::sort(checks, {}, [](const Check& one) { return one.partition->check_at; });
      checks.resize(partitions_per_round);
    }
    if (checks.empty() || is_paused_) {
      co_await checks_wanted_.wait(now() + idle_round_interval);
    } else {
      co_await check_round(std::move(checks));
    }
  }
}

io::Task<void> Copier::check_round(std::vector<Check> checks) {
  co_await probe_target(checks);
  co_await look_up_source(checks);
  std::size_t next = 0;
  io::TaskGroup running(source_->reactor().ready());
  for (std::size_t i = 0; i < concurrent_checks; ++i) running.spawn(check_each(checks, next));
  co_await running.drained();
}

void Copier::on_recreated(Check& one) {
  Partition& partition = *one.partition;
  if (one.copy_end != partition.point().end) partition.machine.on_copied({one.copy_end, one.copy_end, no_epoch});
  if (partition.machine.on_other_source()) return check_again(partition, "The source topic's id has changed");
  halt(partition);
}

void Copier::fail_if_persistent(Partition& partition, Fault::Kind kind, std::string obstacle) {
  if (partition.failed_checks < persistent_failures) return check_again(partition, std::move(obstacle));
  fail(partition, {kind, partition.point().end});
}

io::Task<void> Copier::probe_target(std::vector<Check>& checks) {
  std::map<Name, client::admin::MirrorAppend> probes;
  for (const Check& one : checks) probes[one.partition->name] = {one.partition->topic->target_id, Slice()};
  const auto results = co_await client::admin::append_to_mirror(target_client(), owner_, std::move(probes));
  for (Check& one : checks) {
    if (one.is_void()) continue;
    Partition& partition = *one.partition;
    const Appended& result = results.at(partition.name);
    if (!result) {
      check_again(partition, kafka::admin_error(result.error(), "Writing to the target").error().text);
    } else if (result->outcome == Outcome::not_supported) {
      check_again(partition, fmt::format("Broker {} leads the target partition, and is not a Highwater node that "
                                         "supports mirrors. Move the leadership to such a node",
                                         result->leader));
    } else if (result->outcome != Outcome::committed) {
      fail_if_persistent(partition, Fault::Kind::target_changed, "");
    } else {
      one.copy_start = result->log_start;
      one.copy_end = result->log_end;
    }
  }
}

io::Task<void> Copier::look_up_source(std::vector<Check>& checks) {
  client::GroupPartitions names;
  for (const Check& one : checks)
    if (!one.is_void()) names.insert(one.partition->name);
  if (names.empty()) co_return;
  const std::vector<std::string> topics = client::topics_of(names);
  // A cluster that was restored from a backup has lower epochs, which the client would take for stale ones.
  for (const Check& one : checks)
    if (std::exchange(one.partition->has_unknown_epoch, false)) source_->forget_topic(one.partition->name.topic);
  const auto refreshed = co_await source_->refresh_existing(topics);
  std::map<std::string, std::string> errors;
  if (refreshed) errors = co_await read_compaction(topics);
  std::vector<Check*> found;
  std::map<std::int64_t, std::vector<Check*>> by_start;
  for (Check& one : checks) {
    if (one.is_void()) continue;
    Partition& partition = *one.partition;
    const client::TopicFacts* const topic = source_->topic(partition.name.topic);
    const auto leader = source_->leader(partition.name.topic, partition.name.index);
    const Uuid& id = partition.topic->source_id;
    if (!refreshed) {
      check_again(partition, kafka::failed(refreshed.error(), "Fetching metadata from the source").text);
    } else if (topic != nullptr && !id.is_zero() && !topic->id.is_zero() && topic->id != id) {
      // Stale metadata can feign it. If nothing was copied, the task adopts the new topic.
      if (partition.failed_checks < persistent_failures) {
        check_again(partition, "The source topic's id has changed");
      } else {
        on_recreated(one);
      }
    } else if (!leader) {
      const api::ErrorCode code = client::missing_leader_error(*source_, partition.name);
      std::string obstacle = kafka::refused(code, "Fetching metadata from the source").text;
      if (code == api::ErrorCode::unknown_topic_or_partition) {
        fail_if_persistent(partition, Fault::Kind::deleted, std::move(obstacle));
      } else {
        check_again(partition, std::move(obstacle));
      }
    } else if (errors.contains(partition.name.topic)) {
      check_again(partition, errors.at(partition.name.topic));
    } else {
      one.leader_epoch = leader->epoch;
      one.is_settled = partition.failed_checks >= persistent_failures;
      one.asked_ms = wall_ms();
      found.push_back(&one);
      if (partition.topic->start != client::earliest_timestamp && !partition.checkpoint().point && one.copy_end == 0)
        by_start[partition.topic->start].push_back(&one);
    }
  }
  using enum client::Isolation;
  co_await list_into(found, client::earliest_timestamp, read_uncommitted, &Check::source_start);
  for (const auto& [start, starting] : by_start) {
    // Without a record that recent, the copy starts at the end. That is read first, so no record falls between.
    co_await list_into(starting, client::latest_timestamp, read_committed, &Check::first_offset);
    if (start >= 0) co_await list_into(starting, start, read_committed, &Check::first_offset);
  }
  co_await list_into(found, client::latest_timestamp, read_uncommitted, &Check::source_end);
}

io::Task<void> Copier::list_into(std::vector<Check*> checks, std::int64_t timestamp, client::Isolation isolation,
                                 Offset Check::* field) {
  std::erase_if(checks, [](const Check* one) { return one->is_void(); });
  client::GroupPartitions names;
  for (const Check* one : checks) names.insert(one->partition->name);
  const client::ListedOffsets listed = co_await client::list_offsets(*source_, std::move(names), timestamp, isolation);
  for (Check* one : checks) {
    if (one->is_void()) continue;
    const auto& offset = listed.at(one->partition->name);
    if (!offset) {
      one->partition->has_unknown_epoch = offset.error().is(api::ErrorCode::unknown_leader_epoch) &&
                                          one->partition->failed_checks >= persistent_failures;
      check_again(*one->partition, kafka::failed(offset.error(), "Listing offsets on the source").text);
    } else if (*offset >= offset_max || (*offset < 0 && timestamp < 0)) {
      check_again(*one->partition, fmt::format("The source returned the invalid offset {}", *offset));
    } else if (*offset >= 0) {
      one->*field = *offset;
    }
  }
}

io::Task<void> Copier::check_each(std::vector<Check>& checks, std::size_t& next) {
  while (next < checks.size()) {
    Check& one = checks[next++];
    if (one.is_void()) continue;
    const Result<void> checked = co_await check(one);
    if (!checked && !one.is_void()) check_again(*one.partition, checked.error().text);
  }
}

io::Task<Result<void>> Copier::check(Check& one) {
  Partition& partition = *one.partition;
  for (;;) {
    const CheckStep step = partition.machine.check(one, wall_ms());
    if (step.kind == CheckStep::Kind::copy) break;
    if (step.kind == CheckStep::Kind::stop) {
      halt(partition);
      co_return Result<void>();
    }
    const Result<void> gathered = co_await gather(one, step);
    if (!gathered || one.is_void()) co_return gathered;
  }
  const Offset position = partition.point().position;
  const Result<bool> has_records = co_await copy_has_records(logs_of(partition), one.copy_start, one.copy_end);
  if (!has_records) co_return std::unexpected(has_records.error());
  if (!*has_records && one.copy_start < position && !one.is_void()) {
    const Result<void> moved = co_await move_log_start(one, position);
    if (!moved) co_return moved;
  }
  if (!one.is_void()) start_copying(one, *has_records ? Content::records : Content::empty);
  co_return Result<void>();
}

io::Task<Result<void>> Copier::gather(Check& one, CheckStep step) {
  const LogPair logs = logs_of(*one.partition);
  if (step.kind == CheckStep::Kind::find_epoch_end) {
    const auto epoch_end = co_await find_epoch_end(logs, step.epoch);
    if (!epoch_end) co_return std::unexpected(epoch_end.error());
    one.epoch_end = epoch_end->value_or(INT64_MAX);
  } else if (step.kind == CheckStep::Kind::compare) {
    const auto compared = co_await compare_logs(logs, step.range);
    if (!compared) co_return std::unexpected(compared.error());
    one.compared = {step.range, *compared};
  } else if (step.kind == CheckStep::Kind::find_consumed) {
    const auto purger = co_await find_purger(*source_, logs.partition.topic);
    if (!purger) co_return std::unexpected(purger.error());
    one.consumed = purger->offset_of(logs.partition.index);
  } else {
    co_return failure(fmt::format("The source ends at offset {}, before the end of the copy", one.source_end));
  }
  co_return Result<void>();
}

// For a copy without records: fills it up to `start`, and deletes that part.
io::Task<Result<void>> Copier::move_log_start(Check& one, Offset start) {
  const Name name = one.partition->name;
  const std::string what = fmt::format("Moving the target's log start offset to {}", start);
  for (Offset end = one.copy_end; end < start; end += gap_max) {
    std::map<Name, client::admin::MirrorAppend> fill{
        {name, {one.partition->topic->target_id, gap_batches(end, start)}}};
    const auto filled = co_await client::admin::append_to_mirror(target_client(), owner_, std::move(fill));
    const Appended& result = filled.at(name);
    if (!result) co_return failure(kafka::admin_error(result.error(), what).error().text);
    if (result->outcome != Outcome::committed)
      co_return failure(what + ": another task has written to the target partition");
  }
  const std::map<Name, Offset> below{{name, start}};
  const auto deleted = co_await client::admin::delete_records(target_client(), below, client::admin::Leaderless::fail);
  if (!deleted.at(name)) co_return failure(kafka::admin_error(deleted.at(name).error(), what).error().text);
  one.copy_start = one.copy_end = start;
  co_return Result<void>();
}

void Copier::start_copying(Check& one, Content copy) {
  Partition& partition = *one.partition;
  partition.machine.on_started(one.copy_end, copy);
  partition.machine.await_end(one.source_end, one.asked_ms);
  const CopyPoint point = partition.fetched = partition.point();
  partition.needs_check = false;
  partition.leader_epoch = one.leader_epoch;
  partition.obstacle.clear();
  partition.log_start = one.copy_start;
  partition.target_ms = one.asked_ms;
  partition.state = partition.topic->is_paused ? Progress::State::paused : Progress::State::copying;
  // A change of leader leads to a new check, so the fetcher need not validate the epoch.
  if (!partition.topic->is_paused)
    fetcher_.assign(partition.name, {point.position, no_epoch, partition.topic->source_id},
                    client::FetchOptions::Reset::none);
}

}  // namespace highwater::mirror
