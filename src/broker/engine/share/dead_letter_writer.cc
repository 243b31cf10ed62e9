#include "broker/engine/share/dead_letter_writer.h"

#include <fmt/format.h>

#include <memory>
#include <utility>

#include "broker/engine/replication/replica_manager/partition_router.h"
#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "common/foundation/base/planted.h"
#include "common/io/on_worker.h"

namespace highwater::engine {
namespace {

using share::DeadLetterObstacle;

constexpr Duration source_wait_max = Duration::from_seconds(5);  // for remote storage, or a new leader's high watermark
constexpr std::size_t source_read_bytes = 256 << 10;
constexpr Duration dead_letter_warning_interval = Duration::from_seconds(60);

struct DeadLetterWork {
  void build() {
    batch = share::build_dead_letters(input);
    input.source.clear();
  }

  share::DeadLetterInput input;
  share::DeadLetterBatch batch;
};

bool concerns_content(ErrorCode error) {
  return error == ErrorCode::message_too_large || error == ErrorCode::record_list_too_large ||
         error == ErrorCode::invalid_record;
}

std::string describe_refusal(const DeadLetterTopics::Response& response) {
  std::string text(api::error_name(response.error));
  text += '.';
  if (!response.message.empty()) text += ' ' + response.message;
  if (response.error == ErrorCode::topic_authorization_failed)
    text += " The brokers' principal needs WRITE on that topic, and CREATE to create it.";
  return text;
}

}  // namespace

DeadLetterWriter::DeadLetterWriter(Deps deps) : deps_(std::move(deps)), tasks_(deps_.reactor.ready()) {}

io::Future<DeadLetterWriter::Outcome> DeadLetterWriter::attempt(Request request) {
  auto [promise, future] = deps_.reactor.make_future<Outcome>();
  queue_.push_back({std::move(request), std::move(promise)});
  if (serving_ < DeadLetterTopics::calls_max) tasks_.spawn(serve());
  return std::move(future);
}

io::Task<void> DeadLetterWriter::serve() {
  ++serving_;
  while (!queue_.empty()) {
    Queued next = std::move(queue_.front());
    queue_.pop_front();
    Outcome outcome = co_await run(next.request);
    next.promise.complete(std::move(outcome));
  }
  --serving_;
}

io::Task<DeadLetterWriter::Outcome> DeadLetterWriter::run(const Request& request) {
  using Action = share::DeadLetterRoute::Action;
  const share::DeadLetterRoute route =
      share::route_dead_letters(*deps_.image, deps_.topics.rules(), request.key.group, request.key.partition.index);
  Outcome outcome{.obstacle = route.obstacle, .explanation = route.explanation};
  if (route.action == Action::discard) {
    warn(Warning::discarded, request.key, "Dead letters are discarded, because " + route.explanation);
    outcome.finished = request.due;
  }
  if (route.action == Action::create_topic) outcome = co_await create_topic(route.topic);
  if (route.action == Action::write) outcome = co_await write(request, route);
  co_return outcome;
}

// The next attempt finds the topic in the metadata.
io::Task<DeadLetterWriter::Outcome> DeadLetterWriter::create_topic(const std::string& topic) {
  const DeadLetterTopics::Response response = co_await deps_.topics.create(topic);
  const bool exists = response.error == ErrorCode::none || response.error == ErrorCode::topic_already_exists;
  co_return Outcome{
      .obstacle = DeadLetterObstacle::topic_missing,
      .explanation = exists ? fmt::format("The topic {} is being created.", topic)
                            : fmt::format("Creating the topic {} failed with {}", topic, describe_refusal(response))};
}

io::Task<DeadLetterWriter::Outcome> DeadLetterWriter::write(const Request& request,
                                                            const share::DeadLetterRoute& route) {
  const share_state::Key& key = request.key;
  Outcome outcome{.sizing = request.sizing};
  const metadata::TopicImage* topic = deps_.image->find_topic(key.partition.topic_id);
  const auto work = std::make_shared<DeadLetterWork>();
  work->input = {.group = key.group,
                 .topic = topic != nullptr ? topic->name : key.partition.topic_id.to_text(),
                 .partition = key.partition.index,
                 .due = request.due,
                 .batch_bytes_max = route.batch_bytes_max,
                 .needs_key_and_value = route.is_compacted};
  ErrorCode read_error = ErrorCode::none;
  if (route.copies_records && request.sizing.may_copy()) read_error = co_await read_source(key.partition, work->input);
  work->input.timestamp_ms = deps_.reactor.wall_now().ms;
  co_await io::on_worker(deps_.reactor, work, &DeadLetterWork::build);
  const share::DeadLetterBatch& batch = work->batch;
  if (batch.count == 0) {
    outcome.obstacle = DeadLetterObstacle::source_unreadable;
    outcome.explanation = fmt::format(
        "Reading offset {} failed with {}. To write dead letters without reading the original records, set "
        "errors.deadletterqueue.copy.record.enable=false.",
        request.due.front().first,
        api::error_name(read_error == ErrorCode::none ? ErrorCode::corrupt_message : read_error));
    co_return outcome;
  }

  if (route.partition.topic_id == key.partition.topic_id)
    warn(Warning::own_topic, key,
         "The group consumes its own dead-letter topic, so each record that fails there is delivered again as a new "
         "dead letter.");
  ++counters_of(key.group).produces;
  const DeadLetterTopics::Response response = co_await deps_.topics.append(route, batch.bytes);
  DeadLetterCounters& counters = counters_of(key.group);
  if (response.error != ErrorCode::none && !HW_PLANTED("archived_without_dead_letter")) {
    ++counters.failed_produces;
    if (concerns_content(response.error)) outcome.sizing.on_refused(batch);
    outcome.obstacle = DeadLetterObstacle::produce_failed;
    outcome.explanation = fmt::format("Writing to {}-{} on broker {} failed with {}", route.topic,
                                      route.partition.index, route.leader, describe_refusal(response));
    co_return outcome;
  }
  counters.records += static_cast<std::uint64_t>(batch.count);
  if (route.copies_records && batch.copies < batch.count) {
    counters.missing_copies += static_cast<std::uint64_t>(batch.count - batch.copies);
    warn(Warning::without_copy, key,
         fmt::format("Some dead letters from offset {} on have only headers: their records are deleted or cannot be "
                     "decompressed, or {} does not accept those records. "
                     "highwater_share_dead_letters_without_copy_total counts them.",
                     batch.letters.front().first, route.topic));
  }
  outcome.sizing.on_written();
  outcome.finished = batch.letters;
  co_return outcome;
}

// Sets `copies_from`, `source` and the limit. Only a record that is certainly gone goes without its copy.
io::Task<ErrorCode> DeadLetterWriter::read_source(TopicPartition source, share::DeadLetterInput& input) {
  const Offset first = input.copies_from = input.due.front().first;
  const Partition* partition = deps_.replicas.find(source);
  if (partition == nullptr || partition->check_leader(no_epoch) != ErrorCode::none)
    co_return ErrorCode::not_leader_or_follower;
  const LogStore& store = partition->store();
  // Beyond the end after an unclean election.
  if (first < store.start() || first >= store.end()) {
    input.copies_from = first < store.start() ? store.start() : INT64_MAX;
    co_return ErrorCode::none;
  }
  input.decompressed_record_max = static_cast<std::size_t>(store.settings().max_decompressed_message_bytes);
  const bool may_be_compacted = store.settings().cleanup_compact && first >= store.local_start();
  const Offset committed = partition->high_watermark();
  const ReadOptions options{.deadline = deps_.reactor.now() + source_wait_max};
  std::vector<ReadPart> parts{{.partition = source, .offset = first, .max_bytes = source_read_bytes}};
  auto outcomes = co_await deps_.partitions.read(std::move(parts), options);
  ReadOutcome& read = outcomes.front();
  if (read.error != ErrorCode::none) co_return read.error;
  if (read.size() == 0) {
    // Compaction has left no batch up to the high watermark.
    if (may_be_compacted && !read.awaits_remote) input.copies_from = committed;
    co_return ErrorCode::request_timed_out;
  }
  input.source = std::move(read.records);
  co_return ErrorCode::none;
}

DeadLetterCounters& DeadLetterWriter::counters_of(const std::string& group) {
  auto& by_group = deps_.counters.dead_letters;
  return by_group[by_group.size() < dead_letter_groups_max || by_group.contains(group) ? group : std::string()];
}

void DeadLetterWriter::warn(Warning kind, const share_state::Key& key, std::string_view text) {
  const Instant now = deps_.reactor.now();
  const auto is_old = [now](const auto& entry) { return now - entry.second >= dead_letter_warning_interval; };
  auto& by_group = warned_at_.at(std::to_underlying(kind));
  if (const auto last = by_group.find(key.group); last != by_group.end() && !is_old(*last)) return;
  std::erase_if(by_group, is_old);
  if (by_group.size() >= dead_letter_groups_max) return;
  by_group.emplace(key.group, now);
  const metadata::TopicImage* topic = deps_.image->find_topic(key.partition.topic_id);
  deps_.logger.warn("Share group {}, partition {}-{}: {}", key.group,
                    topic != nullptr ? topic->name : key.partition.topic_id.to_text(), key.partition.index, text);
}

}  // namespace highwater::engine
