#include "sql/runtime/former_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <unordered_map>

#include "client/internal/read_to_end.h"
#include "common/io/linux/wait.h"
#include "common/protocol/api/error_code.h"
#include "sql/formats/schema_header.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds stop_limit{10'000};
// For each of reading and writing.
constexpr kafka::Milliseconds phase_limit{60'000};
constexpr kafka::Milliseconds phase_poll{50};
constexpr std::size_t max_former_key_bytes = std::size_t{256} << 20;
constexpr std::size_t bytes_per_former_row = 128;
constexpr int max_deletion_attempts = 5;

struct FormerRow {
  // A tombstone with the current time would close the windows of readers, and make the new rows late.
  std::int64_t timestamp = 0;
  std::string schema_header;  // without which the key could not be decoded
};

class FormerRowDeleter {
 public:
  FormerRowDeleter(std::string topic, const ServerSettings& settings, CommandLog& commands, Clients& clients)
      : topic_(std::move(topic)), settings_(settings), commands_(commands), clients_(clients) {}

  // An error of another kind than `unavailable` says why the rows stay.
  SqlResult<std::size_t> run() {
    const auto facts = clients_.admin().describe_topic(topic_);
    if (!facts && is_unknown_topic(facts.error())) return 0;
    if (!facts) return cluster_error("Cannot describe the topic", facts.error());
    HW_ASSIGN(writer_, former_writer());
    HW_ASSIGN(const kafka::Offsets ends, find_ends(all_partitions(topic_, std::ssize(facts->partitions))));
    if (ends.empty()) return 0;
    if (writer_.topic_id != facts->id || writer_.ends.size() != facts->partitions.size()) return not_own();
    HW_TRY(read(ends));
    std::size_t count = 0;
    for (const auto& [partition, rows] : rows_) count += rows.size();
    if (count > 0) HW_TRY(delete_rows());
    return count;
  }

 private:
  static std::unexpected<Error> not_own() {
    return invalid(
        "The records were not deleted, because producers other than the table's earlier query may have written some of "
        "them");
  }

  // Without a group if there is none, or if a query still writes the topic.
  SqlResult<TableWriter> former_writer() {
    HW_ASSIGN(const LogStatePtr state, commands_.latest_state());
    const auto found = state->table_writers.find(topic_);
    return found == state->table_writers.end() || state->count_writers(topic_) > 0 ? TableWriter() : found->second;
  }

  // Of the partitions that have records, also behind an open transaction.
  SqlResult<kafka::Offsets> find_ends(const kafka::Partitions& partitions) {
    HW_ASSIGN(kafka::Consumer consumer, clients_.open_consumer({{"isolation.level", "read_uncommitted"}}));
    auto starts = consumer.offsets_for(partitions, kafka::earliest);
    if (!starts) return cluster_error("Cannot read the topic", starts.error());
    auto ends = consumer.offsets_for(partitions, kafka::latest);
    if (!ends) return cluster_error("Cannot read the topic", ends.error());
    std::erase_if(*ends, [&](const auto& end) { return end.second <= (*starts)[end.first]; });
    return std::move(*ends);
  }

  SqlResult<void> read(const kafka::Offsets& ends) {
    HW_ASSIGN(kafka::Consumer consumer, clients_.open_consumer());
    kafka::TopicRead rows = kafka::TopicRead::up_to(ends);
    rows.time_limit = phase_limit;
    bool is_own = true;
    const auto done = kafka::read_to_end(consumer, rows, [&](const kafka::Received& record) {
      is_own = !record.value || record.offset < writer_.ends[static_cast<std::size_t>(record.partition)];
      visit(record);
      return is_own && bytes_ <= max_former_key_bytes ? kafka::AfterRecord::go_on : kafka::AfterRecord::stop;
    });
    if (!is_own) return not_own();
    if (bytes_ > max_former_key_bytes)
      return invalid(
          fmt::format("The rows that a terminated query left in the topic were not deleted, because collecting their "
                      "keys for tombstones needs more than {} MiB of memory",
                      max_former_key_bytes >> 20));
    if (!done && done.error().kind == kafka::Error::Kind::timed_out) return invalid(done.error().text);
    if (!done) return cluster_error("Cannot read the topic", done.error());
    return {};
  }

  void visit(const kafka::Received& record) {
    if (!record.key) return;
    auto& rows = rows_[record.partition];
    const std::size_t bytes = record.key->size() + bytes_per_former_row;
    if (!record.value) {
      bytes_ -= bytes * rows.erase(std::string(*record.key));
      return;
    }
    const auto [row, is_new] = rows.try_emplace(std::string(*record.key));
    row->second = {std::max(row->second.timestamp, record.timestamp),
                   std::string(schema_header(record.headers, serde::RecordPart::key))};
    if (is_new) bytes_ += bytes;
  }

  // The transaction has the id of the command log. So it commits only if no command, which might have started the new
  // query on another server, was written since the check.
  SqlResult<void> delete_rows() {
    kafka::Config config = settings_.client;
    config["transactional.id"] = settings_.prefix();
    config["transaction.timeout.ms"] = config["delivery.timeout.ms"] = std::to_string(phase_limit.count());
    config["acks"] = "all";
    config["allow.auto.create.topics"] = "false";
    kafka::Result<void> written;
    for (int attempt = 0; attempt < max_deletion_attempts; ++attempt) {
      auto producer = kafka::Producer::open(config, settings_.runtime);
      written = producer ? producer->init_transactions() : std::unexpected(producer.error());
      HW_ASSIGN(const TableWriter current, former_writer());
      if (current.group != writer_.group)
        return unavailable(
            "A concurrent statement started another query on the topic before the earlier rows were deleted");
      if (written) written = write_tombstones_with(*producer);
      if (written) return {};
      // A partition's leader has its own code for a producer that another statement has fenced.
      if (written.error().kind != kafka::Error::Kind::fenced &&
          written.error().code != api::wire_code(api::ErrorCode::invalid_producer_epoch))
        return cluster_error("Cannot write to the topic", written.error());
    }
    return unavailable(
        "Concurrent SQL statements on the same topic repeatedly interrupted the deletion of the rows that a terminated "
        "query left in it");
  }

  kafka::Result<void> write_tombstones_with(kafka::Producer& producer) const {
    HW_TRY(producer.begin_transaction());
    kafka::Result<void> sent;
    for (const auto& [partition, rows] : rows_) {
      for (const auto& [key, row] : rows) {
        const kafka::Header header{serde::key_schema_header, row.schema_header};
        if (!sent) break;
        sent = producer.send({.topic = topic_,
                              .key = key,
                              .headers = {&header, row.schema_header.empty() ? 0U : 1U},
                              .partition = partition,
                              .timestamp = row.timestamp});
      }
    }
    if (sent) sent = producer.commit_transaction();
    // If this fails too, the next command aborts the transaction.
    if (!sent) std::ignore = producer.abort_transaction();
    return sent;
  }

  std::string topic_;
  const ServerSettings& settings_;
  CommandLog& commands_;
  Clients& clients_;
  TableWriter writer_;
  std::map<std::int32_t, std::unordered_map<std::string, FormerRow>> rows_;  // by partition and key
  std::size_t bytes_ = 0;                                                    // of rows_
};

// Another server may not have seen the end of the query yet.
SqlResult<void> await_stop(const std::string& group, kafka::Admin& admin, Instant deadline) {
  for (;; io::wait_until(io::deadline_after(phase_poll))) {
    const auto facts = admin.describe_group(group);
    if (facts ? facts->members.empty() : facts.error().code == api::wire_code(api::ErrorCode::group_id_not_found))
      return {};
    if (!facts) return cluster_error("Cannot describe the earlier query's group", facts.error());
    if (io::has_passed(deadline))
      return unavailable(
          "The terminated query that wrote the topic may still be running: a server is still a member of its consumer "
          "group");
  }
}

SqlResult<void> note_end(const std::string& topic, const std::string& group, CommandLog& commands, Clients& clients,
                         Instant deadline) {
  HW_TRY(await_stop(group, clients.admin(), deadline));
  HW_ASSIGN(const kafka::Partitions partitions, clients.partitions_of(topic));
  // The markers of its last transaction may not have arrived yet.
  HW_ASSIGN(kafka::Consumer consumer, clients.open_consumer({{"isolation.level", "read_uncommitted"}}));
  const auto offsets = consumer.offsets_for(partitions, kafka::latest);
  if (!offsets) return cluster_error("Cannot find the end of the topic", offsets.error());
  std::vector<std::int64_t> ends;
  ends.reserve(offsets->size());
  for (const auto& [partition, end] : *offsets) ends.push_back(end);
  return commands.note_table(topic, group, ends);
}

// The rows of a stream cannot be deleted. Several running queries may share a topic on purpose.
std::string stream_warning(const Source& stream, const LogState& state, Clients& clients) {
  if (!state.result_topics.contains(stream.topic) || state.count_writers(stream.topic) > 0) return {};
  const auto extent = ClusterEnvironment(clients, nullptr).describe_extent(stream.topic, 0).value_or(std::nullopt);
  if (!extent || extent->starts == extent->ends) return {};
  return fmt::format(
      "Topic '{}' has the rows of an earlier query, which the readers of {} will also see. To start empty, drop it "
      "with DELETE TOPIC, or choose another KAFKA_TOPIC.",
      stream.topic, quote_identifier(stream.name));
}

std::unexpected<Error> refuse_used_topic(const Source& view, std::string_view cause) {
  return invalid(fmt::format(
      "Topic '{}' already has records, which the readers of {} would take for its rows.{} Delete the topic, or choose "
      "another one with WITH (KAFKA_TOPIC='...').",
      view.topic, quote_identifier(view.name), cause));
}

// Several running queries may share a topic on purpose.
SqlResult<FormerRows> check_stream_view(const Source& view, const LogState& state, Clients& clients) {
  if (state.count_writers(view.topic) > 0) return FormerRows();
  HW_ASSIGN(const auto extent, ClusterEnvironment(clients, nullptr).describe_extent(view.topic, 0));
  if (extent && extent->starts != extent->ends) return refuse_used_topic(view, "");
  return FormerRows();
}

}  // namespace

void note_ended_tables(const LogState& before, CommandLog& commands, Clients& clients, const Logger& log) {
  const LogStatePtr after = commands.state();
  const Instant deadline = io::deadline_after(stop_limit);
  for (const auto& [id, query] : before.engine.queries()) {
    const std::string& topic = query.target->topic;
    const auto writer = after->table_writers.find(topic);
    if (writer == after->table_writers.end() || after->engine.queries().contains(id) || !writer->second.ends.empty() ||
        after->count_writers(topic) > 0 || query.kind != PersistentQuery::Kind::create_as_select)
      continue;
    const kafka::BlockingScope blocking;
    if (const auto noted = note_end(topic, writer->second.group, commands, clients, deadline); !noted)
      log.warn(
          "Cannot record the end offsets of topic '{}', which are needed to identify and delete the rows of the "
          "terminated query {}. A table that is created on this topic later will still contain those rows. {}",
          topic, id, noted.error().text);
  }
}

SqlResult<void> note_inserted_rows(const std::string& topic, CommandLog& commands) {
  const LogStatePtr state = commands.state();
  const auto writer = state->table_writers.find(topic);
  return writer == state->table_writers.end() ? SqlResult<void>()
                                              : commands.note_table(topic, writer->second.group, {});
}

SqlResult<FormerRows> delete_former_rows(const Source& table, const ServerSettings& settings, CommandLog& commands,
                                         Clients& clients) {
  const kafka::BlockingScope blocking;
  if (table.kind != SourceKind::table && table.is_view) return check_stream_view(table, *commands.state(), clients);
  if (table.kind != SourceKind::table) return FormerRows{.warning = stream_warning(table, *commands.state(), clients)};
  const SqlResult<std::size_t> deleted = FormerRowDeleter(table.topic, settings, commands, clients).run();
  if (deleted) return FormerRows{*deleted};
  if (deleted.error().kind == ErrorKind::unavailable) {
    return unavailable(fmt::format("The earlier rows in topic '{}' must be deleted first. {}. Repeat the statement.",
                                   table.topic, deleted.error().text));
  }
  if (table.is_view) return refuse_used_topic(table, fmt::format(" {}.", deleted.error().text));
  return FormerRows{
      .warning = fmt::format("Topic '{}' keeps its earlier records, so its readers may see rows that {} does not have. "
                             "{}. To start empty, drop the table with DELETE TOPIC, or choose another KAFKA_TOPIC.",
                             table.topic, quote_identifier(table.name), deleted.error().text)};
}

}  // namespace highwater::sql
