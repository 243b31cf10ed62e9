#include "broker/engine/replication/partition/schema_validator.h"

#include <utility>

#include "common/foundation/base/utf8.h"

namespace highwater::engine {
namespace {

constexpr Duration warning_interval = Duration::from_seconds(10);

}  // namespace

SchemaValidator::SchemaValidator(io::Reactor& reactor, const Logger& log)
    : reactor_(reactor), log_(log.named("highwater.SchemaValidator")), tasks_(reactor.ready()) {}

void SchemaValidator::connect(SchemaRegistry& registry, const schema::CheckerOptions& options) {
  registry_ = &registry;
  checker_ = schema::Checker(options);
}

void SchemaValidator::set_policy(const Uuid& topic, std::optional<schema::Policy> policy) {
  if (!policy) {
    topics_.erase(topic);
  } else if (Topic& known = topics_[topic]; known == nullptr || known->policy != *policy) {
    known = std::make_shared<const ValidatedTopic>(++last_serial_, std::move(*policy));
  }
}

SchemaValidator::Topic SchemaValidator::find(const Uuid& topic) const {
  const auto found = topics_.find(topic);
  return found == topics_.end() ? nullptr : found->second;
}

bool SchemaValidator::accepts(const Topic& topic, const schema::Batch& batch) {
  return check(topic, batch).action == schema::Action::accept;
}

io::Task<schema::Decision> SchemaValidator::decide(Topic topic, schema::Batch batch) {
  schema::Decision decision = check(topic, batch);
  if (decision.action == schema::Action::wait) tasks_.spawn(wake_at(checker_.deadline_of(batch)));
  while (decision.action == schema::Action::wait) {
    auto [promise, woken] = reactor_.make_future<io::Done>();
    waiters_.push_back(std::move(promise));
    co_await std::move(woken);
    decision = check(topic, batch);
  }
  if (decision.action == schema::Action::defer) ++counters_.deferred_batches;
  co_return decision;
}

std::string_view SchemaValidator::deferral_message() const {
  return registry_ == nullptr ? "The topic validates schemas, but the broker has no confluent.schema.registry.url."
                              : "The schema ids cannot be validated now: the Schema Registry is slow or unavailable.";
}

schema::Decision SchemaValidator::check(const Topic& topic, const schema::Batch& batch) {
  schema::Decision decision = checker_.check(batch, reactor_.now());
  for (const records::SchemaUse& use : decision.lookups) tasks_.spawn(look_up(topic, use));
  return decision;
}

io::Task<void> SchemaValidator::look_up(Topic topic, records::SchemaUse use) {
  // The caller must be among the waiters before an immediate answer wakes them.
  co_await reactor_.sleep_until(reactor_.now());
  Result<schema::Registration> answer = failure("confluent.schema.registry.url is not set");
  if (registry_ != nullptr) answer = co_await registry_->look_up(reactor_, topic->policy, use);
  ++counters_.lookups;
  if (!answer) ++counters_.failed_lookups;
  if (!answer && reactor_.now() >= next_warning_) {
    next_warning_ = reactor_.now() + warning_interval;
    log_.warn("Schema {} of topic {} cannot be looked up: {}", use.id.text(), topic->policy.topic,
              printable(answer.error().text));
  }
  checker_.on_answer({topic->serial, use}, answer, reactor_.now());
  wake();
}

io::Task<void> SchemaValidator::wake_at(Instant deadline) {
  co_await reactor_.sleep_until(deadline);
  wake();
}

void SchemaValidator::wake() {
  for (io::Promise<io::Done>& waiter : std::exchange(waiters_, {})) waiter.complete({});
}

}  // namespace highwater::engine
