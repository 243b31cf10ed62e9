#include "sql/runtime/staged_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <unordered_map>

#include "client/internal/read_to_end.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/error_code.h"
#include "sql/execution/scale_header.h"
#include "sql/execution/shared_rows.h"
#include "sql/formats/change_event_format.h"
#include "sql/runtime/query_supervisor.h"
#include "sql/runtime/rows_topic.h"
#include "streams/runtime/settings.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds publication_limit{900'000};  // the default of transaction.max.timeout.ms
constexpr std::size_t max_compared_bytes = std::size_t{128} << 20;
constexpr std::size_t bytes_per_compared_row = 128;

struct ComparedRow {
  std::optional<std::size_t> published;  // hashes of the last values
  std::optional<std::size_t> staged;
  std::int64_t staged_offset = -1;
  std::int64_t timestamp = 0;  // of the published row, because a version of a table cannot go back in time
};

// The keys of a partition whose hash has this remainder.
struct KeyShare {
  std::int32_t partition = 0;
  std::size_t divisor = 1;
  std::size_t remainder = 0;
};

std::optional<std::size_t> value_hash(const kafka::Received& record) {
  const std::hash<std::string_view> hash;
  const std::size_t of_scales = hash(find_header(record.headers, scale_header).value_or(""));
  return record.value.transform([&](std::string_view value) { return hash(value) ^ of_scales; });
}

class RowPublisher {
 public:
  RowPublisher(const PersistentQuery& query, const ServerSettings& settings, CommandLog& commands, Clients& clients,
               const std::stop_token& stop)
      : query_(query), settings_(settings), commands_(commands), clients_(clients), stop_(stop) {}

  SqlResult<std::size_t> run() {
    HW_TRY(written(begin()));
    SqlResult<void> done = publish_all();
    if (done) done = check_current();
    if (done) done = written(producer_->commit_transaction());
    if (done) return changed_;
    // If this fails too, the next attempt aborts the transaction.
    std::ignore = producer_->abort_transaction();
    return std::unexpected(done.error());
  }

 private:
  SqlResult<void> written(const kafka::Result<void>& result) const {
    return result ? SqlResult<void>()
                  : cluster_error(fmt::format("Cannot write to topic '{}'", topic_), result.error());
  }

  // This ends any earlier attempt.
  kafka::Result<void> begin() {
    HW_ASSIGN(streams::Settings read, streams::Settings::read(application_config(settings_, query_)));
    kafka::Config& config = read.producer;
    config["transactional.id"] = staging_;
    config["acks"] = "all";
    config["enable.idempotence"] = "true";
    for (std::int64_t limit_ms = publication_limit.count();; limit_ms /= 2) {
      config["transaction.timeout.ms"] = std::to_string(limit_ms);
      HW_ASSIGN(kafka::Producer producer, kafka::Producer::open(config, settings_.runtime));
      const kafka::Result<void> ready = producer.init_transactions();
      if (ready) return producer_.emplace(std::move(producer)).begin_transaction();
      if (limit_ms < 1000 || ready.error().code != api::wire_code(api::ErrorCode::invalid_transaction_timeout))
        return ready;
    }
  }

  // If the query has not gone on yet, then all that was read before this call is from the time of the switch.
  SqlResult<void> check_current() {
    HW_ASSIGN(const LogStatePtr state, commands_.latest_state());
    const auto found = state->engine.queries().find(query_.id);
    if (found == state->engine.queries().end() || found->second.sequence != query_.sequence ||
        found->second.stage != QueryStage::publishing)
      return unavailable("The query was changed by another statement in the meantime.");
    owns_topic_ = has_shared_rows_ || state->table_writers.contains(topic_);
    return {};
  }

  SqlResult<void> publish_all() {
    HW_ASSIGN(const kafka::Partitions staged, clients_.partitions_of(staging_));
    kafka::Partitions both = all_partitions(topic_, std::ssize(staged));
    both.insert(staged.begin(), staged.end());
    // Reading up to the high watermarks waits for the last transactions of a server that has crashed.
    for (const auto& [partition, end] : clients_.admin().list_offsets(both, kafka::latest)) {
      if (!end) return cluster_error(fmt::format("Cannot read topic '{}'", partition.topic), end.error());
      ends_[partition] = *end;
    }
    for (const kafka::Partition& partition : staged) HW_TRY(publish({partition.index}));
    if (!has_shared_rows_ || !has_deleted_) return {};
    return written(producer_->send({.topic = topic_, .key = deletion_notice_key(io::read_wall().ms), .value = "1"}));
  }

  SqlResult<void> publish(KeyShare share) {
    HW_ASSIGN(const bool fits, compare(share));
    if (!fits) {
      HW_TRY(publish({share.partition, 2 * share.divisor, share.remainder}));
      return publish({share.partition, 2 * share.divisor, share.remainder + share.divisor});
    }
    HW_TRY(check_current());
    std::unordered_map<std::int64_t, std::int64_t> timestamps;  // by the offsets of the staged rows that differ
    for (const auto& [key, row] : rows_) {
      if (row.staged == row.published) continue;
      if (row.staged) timestamps[row.staged_offset] = row.timestamp;
      if (row.staged || !owns_topic_ || is_control(key)) continue;
      HW_TRY(send({topic_, key, std::nullopt, {}, share.partition, row.timestamp}));
      has_deleted_ = true;
    }
    if (timestamps.empty()) return {};
    SqlResult<void> sent;
    const std::int64_t now = io::read_wall().ms;
    HW_TRY(read({staging_, share.partition}, [&](const kafka::Received& record) {
      if (const auto found = timestamps.find(record.offset); found != timestamps.end())
        sent = send({topic_, record.key, record.value, record.headers, share.partition,
                     std::max(found->second, std::min(record.timestamp, now))});
      return sent.has_value();
    }));
    return sent;
  }

  SqlResult<void> send(const kafka::Record& record) {
    ++changed_;
    return written(producer_->send(record));
  }

  bool is_control(std::string_view key) const { return has_shared_rows_ && is_control_key(key); }
  // The first share has the control records, so that a shape precedes its rows.
  std::size_t hash_of(std::string_view key) const { return is_control(key) ? 0 : std::hash<std::string_view>()(key); }

  // Fills rows_. Returns false if they need too much memory.
  SqlResult<bool> compare(KeyShare share) {
    rows_.clear();
    std::size_t bytes = 0;
    const auto fits = [&] { return bytes <= max_compared_bytes || rows_.size() == 1; };
    const auto visit = [&](const kafka::Received& record) {
      if (!record.key || hash_of(*record.key) % share.divisor != share.remainder) return true;
      const auto [entry, is_new] = rows_.try_emplace(std::string(*record.key));
      if (is_new) bytes += record.key->size() + bytes_per_compared_row;
      ComparedRow& row = entry->second;
      if (record.topic == staging_) {
        row.staged = value_hash(record);
        row.staged_offset = record.offset;
      } else {
        row.published = value_hash(record);
        row.timestamp = std::max(row.timestamp, record.timestamp);
      }
      return fits();
    };
    HW_TRY(read({topic_, share.partition}, visit));
    if (fits()) HW_TRY(read({staging_, share.partition}, visit));
    return fits();
  }

  // Until the listed end, or until `visit` returns false.
  SqlResult<void> read(const kafka::Partition& partition, const std::function<bool(const kafka::Received&)>& visit) {
    const std::int64_t end = ends_.at(partition);
    if (end == 0) return {};
    HW_ASSIGN(kafka::Consumer consumer, clients_.open_consumer());
    kafka::TopicRead rows = kafka::TopicRead::up_to({{partition, end}});
    rows.should_stop = [this] { return stop_.stop_requested(); };
    const auto done = kafka::read_to_end(consumer, rows, [&](const kafka::Received& record) {
      return visit(record) ? kafka::AfterRecord::go_on : kafka::AfterRecord::skip_partition;
    });
    if (!done) return cluster_error(fmt::format("Cannot read topic '{}'", partition.topic), done.error());
    if (!rows.is_done()) return unavailable("The server is stopping.");
    return {};
  }

  const PersistentQuery& query_;
  const ServerSettings& settings_;
  CommandLog& commands_;
  Clients& clients_;
  const std::stop_token& stop_;
  const std::string topic_ = result_topic(settings_, query_);
  const bool has_shared_rows_ = !query_.plan->published_as.empty();
  bool has_deleted_ = false;
  const std::string staging_ = staging_topic(settings_, query_);
  std::optional<kafka::Producer> producer_;
  kafka::Offsets ends_;
  std::unordered_map<std::string, ComparedRow> rows_;  // of one KeyShare
  bool owns_topic_ = false;                            // otherwise a row that is not staged may be another writer's
  std::size_t changed_ = 0;
};

}  // namespace

std::string staging_topic(const ServerSettings& settings, const PersistentQuery& query) {
  return application_id(settings, query) + "-staged-changelog";
}

kafka::Result<void> create_staging_topic(const ServerSettings& settings, const PersistentQuery& query) {
  HW_ASSIGN(const streams::Settings read, streams::Settings::read(application_config(settings, query)));
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(settings.client, settings.runtime));
  kafka::NewTopic topic{.name = staging_topic(settings, query), .settings = {{"cleanup.policy", "compact"}}};
  if (admin.describe_topic(topic.name)) return {};
  HW_ASSIGN(const kafka::Offsets committed, admin.group_offsets(read.application_id, kafka::Admin::Pending::ignore));
  if (!committed.empty()) return {};
  HW_ASSIGN(const kafka::TopicFacts result, admin.describe_topic(result_topic(settings, query)));
  topic.partitions = static_cast<std::int32_t>(result.partitions.size());
  if (read.replication_factor >= 0) topic.replicas = static_cast<std::int16_t>(read.replication_factor);
  // It must take the same records as the table's topic.
  kafka::Settings own =
      admin.describe_settings(kafka::Owner::topic, result_topic(settings, query)).value_or(kafka::Settings());
  for (const char* name : {"max.message.bytes", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms"})
    if (const auto& value = own[name].value) topic.settings[name] = *value;
  topic.settings.insert(read.topic.begin(), read.topic.end());
  topic.settings.emplace("message.timestamp.type", "CreateTime");
  const kafka::Result<void> created = admin.create_topic(topic);
  const bool exists = !created && created.error().code == api::wire_code(api::ErrorCode::topic_already_exists);
  return exists ? kafka::Result<void>() : created;
}

kafka::Result<void> delete_staging_topic(const ServerSettings& settings, const PersistentQuery& query) {
  if (query.stage == QueryStage::live && !query.predecessor) return {};
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(settings.client, settings.runtime));
  const kafka::Result<void> deleted = admin.delete_topic(staging_topic(settings, query));
  return !deleted && is_unknown_topic(deleted.error()) ? kafka::Result<void>() : deleted;
}

SqlResult<std::size_t> publish_staged_rows(const PersistentQuery& query, const ServerSettings& settings,
                                           CommandLog& commands, Clients& clients, const std::stop_token& stop) {
  return RowPublisher(query, settings, commands, clients, stop).run();
}

}  // namespace highwater::sql
