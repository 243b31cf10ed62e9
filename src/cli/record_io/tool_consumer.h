// client::Consumer as the tools use it: its settings and errors in the tools' words, and warnings while it is stuck.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "client/consumer/consumer.h"
#include "common/foundation/base/properties.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

Outcome<client::ConsumerOptions> read_consumer_settings(const Properties& properties);
// From --topic or --include.
Outcome<client::TopicSelection> select_topics(const std::optional<std::string>& topic,
                                              const std::optional<std::string>& include);
// The exception that Apache's consumer throws for it.
Refusal consumer_refusal(const client::ConsumerError& error);

class ToolConsumer {
 public:
  // The session must outlive it.
  ToolConsumer(Session& session, client::ConsumerOptions options)
      : session_(&session), consumer_(session.cluster(), std::move(options)) {}

  client::Consumer* operator->() { return &consumer_; }
  // Waits for a fraction of a second at most.
  io::Task<Outcome<client::ConsumerEvent>> poll(client::RecordSink& sink);
  // Commits and leaves the group, or gives up with a warning after `limit`. Runs the reactor.
  // Returns whether the offsets are known to be committed.
  bool close(Duration limit = Duration::from_seconds(10));

 private:
  void warn_if_stuck();

  Session* session_;
  client::Consumer consumer_;
  std::map<std::string, Instant> warn_at_;  // by message; never once it was printed
};

}  // namespace highwater::tools
