#include "sql/runtime/rows_topic.h"

#include "common/io/linux/wait.h"
#include "common/protocol/api/error_code.h"
#include "sql/execution/shared_rows.h"
#include "sql/runtime/cluster.h"
#include "sql/runtime/query_supervisor.h"
#include "streams/runtime/settings.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds rows_topic_wait{10'000};
constexpr kafka::Milliseconds rows_topic_check{20};

// It does nothing once the query has committed: a new topic would lack its rows.
kafka::Result<void> create_rows_topic(const ServerSettings& settings, const PersistentQuery& query,
                                      kafka::Admin& admin) {
  kafka::NewTopic topic{.name = result_topic(settings, query), .partitions = 1};
  if (query.predecessor || query.stage != QueryStage::live || admin.describe_topic(topic.name)) return {};
  HW_ASSIGN(const streams::Settings read, streams::Settings::read(application_config(settings, query)));
  HW_ASSIGN(const kafka::Offsets committed, admin.group_offsets(read.application_id, kafka::Admin::Pending::ignore));
  if (!committed.empty()) return {};
  if (read.replication_factor >= 0) topic.replicas = static_cast<std::int16_t>(read.replication_factor);
  // The readers depend on the first four.
  topic.settings = {{"cleanup.policy", "compact"},
                    {"message.timestamp.type", "LogAppendTime"},
                    {"min.compaction.lag.ms", std::to_string(shared_rows_lag_ms)},
                    {"delete.retention.ms", std::to_string(shared_tombstone_ms)},
                    {"segment.bytes", std::to_string(max_shared_record_bytes)},
                    {"segment.ms", "600000"}};
  topic.settings.insert(read.topic.begin(), read.topic.end());
  const kafka::Result<void> created = admin.create_topic(topic);
  const bool exists = !created && created.error().code == api::wire_code(api::ErrorCode::topic_already_exists);
  return exists ? kafka::Result<void>() : created;
}

}  // namespace

bool writes_result(const PersistentQuery& query) {
  return query.kind != PersistentQuery::Kind::source_table || !query.plan->published_as.empty();
}

std::string result_topic(const ServerSettings& settings, const PersistentQuery& query) {
  const std::string& id = query.plan->published_as;
  return id.empty() ? query.target->topic : rows_topic_name(settings.prefix(), id);
}

std::string input_topic(const ServerSettings& settings, const Plan& plan, const Source& source) {
  const auto found = plan.shared_rows.find(source.name);
  return found == plan.shared_rows.end() ? source.topic : rows_topic_name(settings.prefix(), found->second);
}

void add_rows_settings(const Plan& plan, kafka::Config& config) {
  if (plan.published_as.empty() && plan.shared_rows.empty()) return;
  // So the values of a deleted row leave the changelogs.
  config.insert({{"topic.min.compaction.lag.ms", "0"}, {"topic.max.compaction.lag.ms", "86400000"}});
  if (plan.published_as.empty()) return;
  // Its readers need it to follow cuts.
  config["highwater.time.order.timeout.ms"] = "0";
  // A row has all columns, and may have large values from several events.
  for (const char* name : {"topic.max.message.bytes", "producer.max.request.size"})
    config.emplace(name, std::to_string(max_shared_record_bytes));
}

kafka::Result<void> prepare_rows_topics(const ServerSettings& settings, const PersistentQuery& query) {
  const Plan& plan = *query.plan;
  if (plan.published_as.empty() && plan.shared_rows.empty()) return {};
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(settings.client, settings.runtime));
  if (!plan.published_as.empty()) return create_rows_topic(settings, query, admin);
  const kafka::BlockingScope blocking;
  const Instant deadline = io::deadline_after(rows_topic_wait);
  const auto is_missing = [&](const std::string& id) {
    const auto facts = admin.describe_topic(rows_topic_name(settings.prefix(), id));
    return !facts && is_unknown_topic(facts.error());
  };
  for (const auto& [table, id] : plan.shared_rows)
    while (is_missing(id) && !io::has_passed(deadline)) io::wait_until(io::deadline_after(rows_topic_check));
  return {};
}

kafka::Result<void> delete_rows_topic(const ServerSettings& settings, const PersistentQuery& query) {
  if (query.plan->published_as.empty()) return {};
  HW_ASSIGN(kafka::Admin admin, kafka::Admin::open(settings.client, settings.runtime));
  const kafka::Result<void> deleted = admin.delete_topic(result_topic(settings, query));
  return !deleted && is_unknown_topic(deleted.error()) ? kafka::Result<void>() : deleted;
}

}  // namespace highwater::sql
