// The partitions of a Copier, and the path of their batches.
#include "mirror/copier/copier.h"

#include <algorithm>
#include <utility>

#include "client/internal/admin.h"
#include "common/foundation/base/backoff.h"

namespace highwater::mirror {
namespace {

using State = Progress::State;

constexpr std::size_t request_bytes_max = 8 << 20;
constexpr std::size_t joined_bytes_max = 1 << 20;
constexpr Duration first_check_delay = Duration::from_ms(100);
constexpr Duration longest_check_delay = Duration::from_seconds(3);
// Without topic ids, a topic that is replaced between two fetches causes no error.
constexpr Duration longest_unwatched_time = Duration::from_seconds(5);

client::FetchOptions for_mirror(client::FetchOptions options) {
  options.isolation = client::Isolation::read_committed;
  options.reset = client::FetchOptions::Reset::none;
  options.check_crcs = true;
  return options;
}

// The first entries of the queue as one append, and their number.
std::pair<Slice, std::size_t> join_front(const std::deque<Rewritten>& queue) {
  std::size_t count = 1, size = queue.front().batches.size();
  while (count < queue.size() && size + queue[count].batches.size() <= joined_bytes_max)
    size += queue[count++].batches.size();
  if (size == queue.front().batches.size()) return {queue.front().batches, count};
  Slice joined = Slice::allocate(size);
  std::uint8_t* to = joined.writable().data();
  for (std::size_t i = 0; i < count; ++i) to = std::ranges::copy(queue[i].batches.view(), to).out;
  return {std::move(joined), count};
}

}  // namespace

Copier::Copier(client::Cluster& source, CopierOptions options)
    : source_(&source),
      target_(source.reactor(), std::move(options.target)),
      follows_deletions_(options.follows_deletions),
      waits_for_release_(options.waits_for_release),
      accepted_losses_(std::move(options.accepted_losses)),
      fetcher_(source, for_mirror(options.fetch)),
      checks_wanted_(source.reactor()),
      tasks_(source.reactor().ready()) {
  tasks_.spawn(fetch_loop());
  tasks_.spawn(check_loop());
  tasks_.spawn(watch_loop());
  tasks_.spawn(target_watch_loop());
  tasks_.spawn(audit_loop());
}

client::admin::Client Copier::target_client() {
  return {.cluster = &target_, .options = {.operation_timeout = Duration::from_seconds(10), .retries = 0}};
}

// -- Partitions --

void Copier::add_topic(const TopicPlan& plan, const std::vector<Checkpoint>& partitions) {
  Partitions& known = topics_[plan.name];
  auto topic = std::make_shared<TopicPlan>(plan);
  while (known.size() < partitions.size()) {
    auto partition = std::make_shared<Partition>();
    partition->name = {plan.name, static_cast<std::int32_t>(known.size())};
    partition->topic = topic;
    partition->machine = PartitionMachine(partitions[known.size()]);
    partition->machine.set_source({!plan.source_id.is_zero(), is_repartition_topic(plan.name)});
    const std::optional<Fault> fault = partition->checkpoint().fault;
    if (fault) halt(*partition);
    // The application's group may not have been visible then.
    const bool may_be_purge = fault && fault->kind == Fault::Kind::overtaken && is_repartition_topic(plan.name);
    if (!fault || (may_be_purge && partition->checkpoint().fault)) check_again(*partition, "");
    known.push_back(std::move(partition));
  }
}

void Copier::remove_topic(const std::string& topic) {
  const auto removed = topics_.extract(topic);
  if (!removed) return;
  for (const PartitionPtr& partition : removed.mapped()) {
    stop(*partition);
    partition->state = State::ended;
  }
}

void Copier::pause() {
  if (std::exchange(is_paused_, true)) return;
  for (const auto& topic : topics_)
    for (const PartitionPtr& partition : topic.second)
      if (partition->is_copying()) check_again(*partition, "");
}

void Copier::resume() {
  if (std::exchange(is_paused_, false)) fetcher_.wake();
}

void Copier::mark() {
  for (const auto& topic : topics_)
    for (const PartitionPtr& partition : topic.second) partition->marked = partition->checkpoint().source_end;
}

void Copier::release(const std::set<std::string>& except) {
  for (const auto& topic : topics_) {
    if (except.contains(topic.first)) continue;
    for (const PartitionPtr& partition : topic.second) {
      if (partition->marked <= partition->released) continue;
      partition->released = partition->marked;
      if (std::exchange(partition->is_held, false)) fetcher_.resume(topic.first, partition->name.index);
    }
  }
}

bool Copier::awaits_release() const {
  return std::ranges::any_of(topics_, [](const auto& topic) {
    return std::ranges::any_of(topic.second,
                               [](const auto& one) { return one->checkpoint().source_end > one->released; });
  });
}

TopicProgress Copier::progress() const {
  TopicProgress all;
  for (const auto& [topic, partitions] : topics_) {
    std::vector<Progress>& list = all.try_emplace(all.end(), topic)->second;
    list.reserve(partitions.size());
    for (const PartitionPtr& partition : partitions) {
      list.push_back({partition->checkpoint(), partition->state, partition->obstacle, partition->log_start,
                      partition->target_ms, partition->last_timestamp});
      if (is_paused_ && list.back().state != State::failed) list.back().state = State::paused;
    }
  }
  return all;
}

Copier::PartitionPtr Copier::find(const Name& name) const {
  const auto found = topics_.find(name.topic);
  if (found == topics_.end() || name.index < 0 || std::cmp_greater_equal(name.index, found->second.size())) return {};
  return found->second[static_cast<std::size_t>(name.index)];
}

bool Copier::is_unchanged(const Partition& partition) const {
  const auto leader = source_->leader(partition.name.topic, partition.name.index);
  if (!leader || leader->epoch != partition.leader_epoch) return false;
  const Uuid& id = source_->topic(partition.name.topic)->id;
  return id.is_zero() || partition.topic->source_id.is_zero() || id == partition.topic->source_id;
}

void Copier::stop(Partition& partition) {
  ++partition.generation;
  if (partition.is_copying()) fetcher_.unassign(partition.name.topic, partition.name.index);
  for (const Rewritten& entry : partition.queue) queued_bytes_ -= entry.batches.size();
  if (!partition.queue.empty()) fetcher_.wake();
  partition.queue.clear();
  partition.is_sending = partition.is_held = partition.needs_check = false;
}

void Copier::check_again(Partition& partition, std::string obstacle) {
  stop(partition);
  partition.state = partition.checkpoint().fault ? State::failed : State::waiting;
  partition.obstacle = std::move(obstacle);
  partition.needs_check = has_checks_ = true;
  partition.check_at = now();
  if (partition.failed_checks > 0)
    partition.check_at = now() + exponential_backoff(first_check_delay, longest_check_delay, partition.failed_checks);
  partition.failed_checks = std::min(partition.failed_checks + 1, 100);
  checks_wanted_.notify();
}

void Copier::fail(Partition& partition, Fault fault) {
  partition.machine.stop(fault);
  halt(partition);
}

void Copier::halt(Partition& partition) {
  const Fault fault = *partition.checkpoint().fault;
  const bool is_accepted = fault.is_acceptable() &&
                           accepted_losses_.contains(acceptance_of(partition.name.topic, partition.name.index, fault));
  if (is_accepted) partition.machine.accept_fault(partition.point().end, wall_ms());
  if (is_accepted && fault.kind == Fault::Kind::overtaken) partition.machine.extend_accepted_loss();
  if (is_accepted || fault.is_checked_again()) return check_again(partition, "");
  stop(partition);
  partition.state = State::failed;
}

// -- From the source --

io::Task<void> Copier::fetch_loop() {
  using Work = client::Fetcher::Work;
  for (Instant last_response = now();;) {
    fetcher_.set_total_bytes(ReaderShare::fit(fetched_bytes_max, 2));
    is_full_ = queued_bytes_ >= ReaderShare::fit(queued_bytes_max, 2);
    const Work work = is_paused_ || is_full_ ? Work::lookups_only : Work::all;
    const client::FetchResult result = co_await fetcher_.poll_any(work);
    if (result.has_response && now() - std::exchange(last_response, now()) > longest_unwatched_time)
      for (const auto& topic : topics_)
        for (const PartitionPtr& partition : topic.second)
          if (partition->is_copying() && partition->topic->source_id.is_zero()) check_again(*partition, "");
    for (const client::FetchedBatches& fetched : result.fetched) on_fetched(fetched);
    for (const client::FetchProblem& problem : result.problems) on_problem(problem);
  }
}

void Copier::on_problem(const client::FetchProblem& problem) {
  const std::string obstacle = kafka::failed(problem.error, "Fetching from the source").text;
  if (const PartitionPtr partition = find(problem.partition)) {
    if (!partition->is_copying()) return;
    if (problem.kind != client::FetchProblem::Kind::corrupt) return check_again(*partition, obstacle);
    // The batches before it are appended first.
    if (partition->queue.empty()) fail(*partition, {Fault::Kind::corrupt, problem.offset});
    return;
  }
  if (!problem.partition.topic.empty()) return;
  // A broker that was away may have come back with other data, even in the same epoch.
  const bool is_refusal = problem.kind == client::FetchProblem::Kind::failed;
  for (const auto& [topic, partitions] : topics_) {
    for (const PartitionPtr& partition : partitions) {
      if (!partition->is_copying()) continue;
      const auto leader = source_->leader(topic, partition->name.index);
      if (is_refusal || !leader || !source_->open_channel(leader->node) || partition->topic->source_id.is_zero())
        check_again(*partition, obstacle);
    }
  }
}

void Copier::on_fetched(const client::FetchedBatches& fetched) {
  const PartitionPtr partition = find({fetched.topic, fetched.partition});
  if (!partition || !partition->is_copying()) return;
  if (!is_unchanged(*partition) || fetched.position != partition->fetched.position) return check_again(*partition, "");
  PartitionMachine& machine = partition->machine;
  machine.on_high_watermark(fetched.high_watermark, wall_ms());
  if (partition->queue.empty() && fetched.batches.empty()) partition->failed_checks = 0;
  if (fetched.batches.empty()) return;
  auto rewritten = rewrite(fetched, partition->fetched, waits_for_release_ ? partition->released : INT64_MAX);
  if (!rewritten) return fail(*partition, {Fault::Kind::corrupt, rewritten.error()});
  if (!machine.has_records() && rewritten->first_offset > partition->fetched.end) {
    // Some clients cannot read a log that begins with an empty batch, so the check moves the log's start first.
    machine.on_copied({partition->fetched.end, rewritten->first_offset, no_epoch});
    partition->failed_checks = 0;
    return check_again(*partition, "");
  }
  if (rewritten->next.position < fetcher_.position(partition->name).offset) {
    fetcher_.assign(partition->name, {rewritten->next.position, no_epoch, partition->topic->source_id},
                    client::FetchOptions::Reset::none);
    fetcher_.pause(fetched.topic, fetched.partition);
    partition->is_held = true;
  }
  if (rewritten->next == partition->fetched) return;
  if (!machine.on_fetched({rewritten->records > 0, rewritten->has_removed_records}, wall_ms())) return halt(*partition);
  partition->fetched = rewritten->next;
  queued_bytes_ += rewritten->batches.size();
  partition->queue.push_back(std::move(*rewritten));
  enqueue(partition);
}

// -- To the target --

// Each leader has its own line, so that a slow one delays no other.
void Copier::enqueue(const PartitionPtr& partition) {
  if (partition->queue.empty() || std::exchange(partition->is_sending, true)) return;
  const NodeId leader =
      target_.leader(partition->name.topic, partition->name.index).value_or(client::PartitionLeader()).node;
  Sender& sender = senders_[leader];
  sender.ready.emplace_back(partition, partition->generation);
  if (!std::exchange(sender.is_running, true)) tasks_.spawn(send_loop(leader));
}

io::Task<void> Copier::send_loop(NodeId leader) {
  struct Sent {
    PartitionPtr partition;
    std::uint64_t generation;
    std::size_t count;
  };
  co_await source_->reactor().sleep_until(now());  // for the other partitions of the same response
  Sender& sender = senders_[leader];
  while (!sender.ready.empty()) {
    std::map<Name, client::admin::MirrorAppend> appends;
    std::vector<Sent> sent;
    for (std::size_t bytes = 0; !sender.ready.empty() && bytes < request_bytes_max; sender.ready.pop_front()) {
      const auto& [partition, generation] = sender.ready.front();
      if (partition->generation != generation) continue;
      auto [batches, count] = join_front(partition->queue);
      bytes += batches.size();
      appends[partition->name] = {partition->topic->target_id, std::move(batches)};
      sent.push_back({partition, generation, count});
    }
    if (sent.empty()) break;
    const auto results = co_await client::admin::append_to_mirror(target_client(), owner_, std::move(appends));
    for (const auto& [partition, generation, count] : sent)
      if (partition->generation == generation) on_appended(partition, count, results.at(partition->name));
    if (is_full_) fetcher_.wake();
  }
  sender.is_running = false;
}

void Copier::on_appended(const PartitionPtr& partition, std::size_t count, const Appended& result) {
  if (!result) return check_again(*partition, kafka::admin_error(result.error(), "Writing to the target").error().text);
  const CopyPoint point = partition->queue[count - 1].next;
  if (result->outcome != client::admin::MirrorAppended::Outcome::committed || result->log_end != point.end)
    return check_again(*partition, "");
  for (; count > 0; --count, partition->queue.pop_front()) {
    const Rewritten& entry = partition->queue.front();
    queued_bytes_ -= entry.batches.size();
    totals_.bytes += static_cast<std::int64_t>(entry.batches.size());
    totals_.records += entry.records;
    if (entry.records > 0) partition->last_timestamp = entry.max_timestamp;
  }
  partition->log_start = result->log_start;
  partition->target_ms = wall_ms();
  partition->failed_checks = 0;
  partition->is_sending = false;
  partition->machine.on_copied(point);
  enqueue(partition);
}

}  // namespace highwater::mirror
