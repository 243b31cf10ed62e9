#include "connect/connectors/jdbc/source/source.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <map>

#include "common/foundation/base/try.h"
#include "common/foundation/crypto/crc32c.h"
#include "connect/connectors/jdbc/source/dialect.h"

namespace highwater::connect::jdbc_source {
namespace {

// While the task is paused or waits for Kafka, an open query holds locks and keeps old rows from being vacuumed.
constexpr std::int64_t longest_hold_ms = 30'000;

class QuerySource final : public SourceTask {
 public:
  QuerySource(Options options, SourceContext& context)
      : options_(std::move(options)),
        context_(context),
        database_((options_.address.mysql ? mysql_database : postgres_database)(options_, context)) {}

  TaskResult<> start() {
    if (!options_.query.empty()) {
      search_at_ms_ = INT64_MAX;
      if (context_.task_index() != 0) return {};
      HW_ASSIGN(readers_[""], make_reader({}));
    }
    HW_TRY(database_->connect());
    return database_->check_server();
  }

  TaskResult<> poll(SourceBatch& batch) override {
    polled_ms_ = monotonic_ms();
    if (active_ == nullptr) HW_TRY(begin_pass(batch));
    if (active_ == nullptr) return {};
    HW_ASSIGN(const bool goes_on, active_->read(batch, polled_ms_));
    polled_ms_ = monotonic_ms();
    if (!goes_on) active_ = nullptr;
    return {};
  }

  void keep_alive() override {
    if (active_ == nullptr || monotonic_ms() - polled_ms_ < longest_hold_ms) return;
    active_ = nullptr;
    database_->disconnect();
  }

 private:
  TaskResult<std::unique_ptr<TableReader>> make_reader(TableName table) {
    auto reader = database_->make_reader(std::move(table));
    HW_TRY(reader->load_offset());
    return reader;
  }

  TaskResult<> check_topics(const std::vector<TableName>& tables) const {
    std::map<std::string_view, std::string_view> schemas;
    for (const TableName& table : tables) {
      if (const auto [other, is_new] = schemas.emplace(table.name, table.schema); !is_new) {
        return fatal(fmt::format("the tables {}.{} and {} would share a topic; set {} or a table list", other->second,
                                 table.name, table.full(), options_.pattern_key()));
      }
    }
    return {};
  }

  TaskResult<> begin_pass(SourceBatch& batch) {
    if (polled_ms_ >= search_at_ms_) HW_TRY(search_tables());
    const auto next = std::ranges::min_element(readers_, {}, [](const auto& entry) { return entry.second->due_ms(); });
    if (next == readers_.end() || next->second->due_ms() > polled_ms_) {
      const std::int64_t wake_ms = std::min(search_at_ms_, next == readers_.end() ? INT64_MAX : next->second->due_ms());
      batch.idle_time = wake_ms == INT64_MAX ? Milliseconds::max() : Milliseconds(wake_ms - polled_ms_);
      return {};
    }
    HW_TRY(database_->connect());
    HW_ASSIGN(const bool goes_on, next->second->begin(batch, polled_ms_));
    if (goes_on) active_ = next->second.get();
    report_obstacle();
    return {};
  }

  // It depends only on the name and the settings, so a new table moves no other.
  bool is_ours(const TableName& table) const {
    const auto& list = options_.whitelist;
    const auto listed = std::ranges::find_if(list, [&](const std::string& entry) { return table.is_named_by(entry); });
    const std::int64_t number = listed != list.end() ? listed - list.begin() : crypto::crc32c(as_bytes(table.full()));
    return number % context_.task_count() == context_.task_index();
  }

  TaskResult<> search_tables() {
    HW_TRY(database_->connect());
    HW_ASSIGN(const std::vector<TableName> tables, database_->list_tables());
    HW_TRY(check_topics(tables));
    search_at_ms_ = polled_ms_ + std::max<std::int64_t>(1, options_.table_poll_interval_ms);
    std::map<std::string, std::unique_ptr<TableReader>> readers;
    for (const TableName& table : tables) {
      if (!is_ours(table) || readers.insert(readers_.extract(table.full())).inserted) continue;
      HW_ASSIGN(readers[table.full()], make_reader(table));
      context_.log().info("Reading the table {}", table.full());
    }
    readers_ = std::move(readers);
    unmatched_ = tables.empty()
                     ? fmt::format("No table matches the table lists, {} and table.types", options_.pattern_key())
                     : "";
    for (const std::string& entry : options_.whitelist) {
      if (std::ranges::none_of(tables, [&](const TableName& table) { return table.is_named_by(entry); }))
        unmatched_ = fmt::format("No table matches {} in table.whitelist; see also {} and table.types", entry,
                                 options_.pattern_key());
    }
    report_obstacle();
    return {};
  }

  void report_obstacle() {
    const auto held =
        std::ranges::find_if(readers_, [](const auto& entry) { return !entry.second->obstacle().empty(); });
    context_.report_waiting(held != readers_.end() ? held->second->obstacle() : unmatched_);
  }

  Options options_;
  SourceContext& context_;
  std::unique_ptr<Database> database_;
  std::map<std::string, std::unique_ptr<TableReader>> readers_;  // by SCHEMA.TABLE
  TableReader* active_ = nullptr;                                // the one with a pass on the connection
  std::int64_t search_at_ms_ = 0;
  std::int64_t polled_ms_ = 0;
  std::string unmatched_;
};

}  // namespace

TaskResult<std::unique_ptr<SourceTask>> start_source(const Config& config, SourceContext& context) {
  Config validated = config;
  auto source = std::make_unique<QuerySource>(read_options(validated), context);
  HW_TRY(source->start());
  return source;
}

}  // namespace highwater::connect::jdbc_source
