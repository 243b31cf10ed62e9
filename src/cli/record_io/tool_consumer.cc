#include "cli/record_io/tool_consumer.h"

#include <fmt/format.h>

#include <utility>

#include "client/consumer/consumer_settings.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/properties_file.h"
#include "toolkit/framework/settings.h"
#include "toolkit/queries/topic_filter.h"

namespace highwater::tools {
namespace {

constexpr Duration poll_wait = Duration::from_ms(100);
constexpr Duration stuck_after = Duration::from_seconds(5);
constexpr std::size_t stuck_warnings_max = 100;

io::Task<void> close_consumer(client::Consumer& consumer, std::optional<client::ConsumerResult<void>>& committed) {
  // If the output has failed, the records of the last poll are left for the group's next reader.
  if (flush_out()) {
    committed = co_await consumer.auto_commit();
  } else {
    committed.emplace();
  }
  (void)co_await consumer.unsubscribe();  // if this fails, the session expires
}

}  // namespace

Outcome<client::ConsumerOptions> read_consumer_settings(const Properties& properties) {
  const Outcome<Properties> resolved = resolve_settings(properties);
  if (!resolved) return std::unexpected(resolved.error());
  SettingReader reader(*resolved);
  client::ConsumerOptions options;
  const std::vector<std::string> warnings = client::read_consumer(reader, options);
  if (reader.wrong()) return wrong_setting(*reader.wrong(), properties);
  for (const std::string& warning : warnings) write_log(Weight::warning, warning, "highwater");
  return options;
}

Outcome<client::TopicSelection> select_topics(const std::optional<std::string>& topic,
                                              const std::optional<std::string>& include) {
  if (!include) return client::TopicSelection{.topics = {topic.value_or("")}};
  const Outcome<TopicFilter> filter = TopicFilter::make(*include);
  if (!filter) return std::unexpected(filter.error());
  return client::TopicSelection{.pattern = filter->regex()};
}

Refusal consumer_refusal(const client::ConsumerError& error) {
  using Kind = client::ConsumerError::Kind;
  if (error.kind == Kind::no_offset)
    return {"org.apache.kafka.clients.consumer.NoOffsetForPartitionException", error.text};
  if (error.kind == Kind::truncated) return {"org.apache.kafka.clients.consumer.LogTruncationException", error.text};
  if (error.kind != Kind::request) return {"org.apache.kafka.common.KafkaException", error.text};
  const client::ClientError& cause = error.cause;
  Refusal refusal;
  if (cause.origin == client::ClientError::Origin::broker) {
    refusal = refused_by_broker(cause);
  } else if (!cause.detail.empty()) {
    refusal = refused_by_broker(api::ErrorCode::network_exception, cause.detail);
  } else if (cause.link == link::LinkError::malformed) {
    refusal = {
        "org.apache.kafka.common.KafkaException",
        "The server does not respond with the Kafka protocol: the port may require TLS or belong to another program."};
  } else {
    refusal = refused_by_broker(cause.link == link::LinkError::unsupported ? api::ErrorCode::unsupported_version
                                                                           : api::ErrorCode::network_exception);
  }
  refusal.text = fmt::format("{}: {}", error.text, refusal.text);
  return refusal;
}

io::Task<Outcome<client::ConsumerEvent>> ToolConsumer::poll(client::RecordSink& sink) {
  client::ConsumerEvent event = co_await consumer_.poll(sink, session_->reactor().now() + poll_wait);
  if (event.kind == client::ConsumerEvent::Kind::error)
    co_return std::unexpected(session_->explain(consumer_refusal(event.error), "fetch"));
  warn_if_stuck();
  co_return event;
}

void ToolConsumer::warn_if_stuck() {
  const std::optional<client::ConsumerError> error = consumer_.transient_error();
  if (!error || warn_at_.size() == stuck_warnings_max) return;
  if (error->kind == client::ConsumerError::Kind::request && error->cause.origin == client::ClientError::Origin::link)
    return session_->tell_trouble(no_node, error->cause.link);
  const Instant now = session_->reactor().now();
  auto& [message, warn_at] = *warn_at_.try_emplace(consumer_refusal(*error).text, now + stuck_after).first;
  if (now < warn_at) return;
  warn_at = Instant::never();
  write_log(Weight::warning, message, "highwater");
}

bool ToolConsumer::close(Duration limit) {
  std::optional<client::ConsumerResult<void>> committed;
  io::TaskGroup closing(session_->reactor().ready());
  closing.spawn(close_consumer(consumer_, committed));
  session_->reactor().run_until([&closing] { return closing.size() == 0; }, limit);
  if (committed && *committed) return true;
  const std::string why = committed ? session_->explain(consumer_refusal(committed->error()), "offsetCommit").text
                                    : "the coordinator did not respond";
  write_log(Weight::warning, "The last offsets may not be committed: " + why, "highwater");
  return false;
}

}  // namespace highwater::tools
