#include "connect/runtime/cluster/statement_publisher.h"

#include <algorithm>
#include <utility>

#include "connect/api/clocks.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t quiet_statement_interval_ms = 900;  // of those that have only a later time, or are repeated
constexpr std::size_t statement_bytes_per_ms = 1000;
constexpr std::size_t max_open_requests = 100;

}  // namespace

void StatementPublisher::follow(std::shared_ptr<EndsTracker> tracker) {
  if (tracker == tracker_) return;
  tracker_ = std::move(tracker);
  is_too_large_ = false;
  for (auto& [topic, destination] : destinations_) destination = {.delivery = destination.delivery};
}

void StatementPublisher::set_destinations(const std::set<std::string>& topics) {
  std::erase_if(destinations_, [&](const auto& entry) { return !topics.contains(entry.first); });
  for (const std::string& topic : topics) destinations_.try_emplace(topic);
}

// The answer to a request also answers all earlier ones.
void StatementPublisher::on_request(const std::string& topic, std::int64_t offset) {
  const auto found = destinations_.find(topic);
  if (!tracker_ || found == destinations_.end()) return;
  std::deque<Request>& requests = found->second.requests;
  if (requests.size() == max_open_requests) requests.pop_back();
  requests.push_back({tracker_->request(), offset});
}

bool StatementPublisher::lacks_earlier_tables(const std::string& topic) const {
  const auto found = destinations_.find(topic);
  return found != destinations_.end() && !found->second.definitions.has_earlier();
}

void StatementPublisher::add_earlier_tables(const std::string& topic, const TableDefinitions::ByTopic& tables) {
  destinations_.at(topic).definitions.add_earlier(tables);
}

bool StatementPublisher::owes(std::int64_t span) const {
  return tracker_ && !is_too_large_ &&
         std::ranges::any_of(destinations_, [&](const auto& entry) { return entry.second.sent.span < span; });
}

std::int64_t StatementPublisher::due_ms(const Destination& destination, CaptureEnds::Version version) {
  const Delivery delivery = *destination.delivery;
  if (version.span == 0 || delivery == Delivery::pending) return INT64_MAX;
  if (delivery == Delivery::done && version.news != destination.sent.news) return destination.rest_ends_ms;
  if (delivery == Delivery::done && version.span == destination.sent.span) return INT64_MAX;
  return destination.sent_ms + quiet_statement_interval_ms;
}

Milliseconds StatementPublisher::publish(const DefinitionPublisher::Writer& writer, const Send& send,
                                         const std::function<void()>& wake) {
  Milliseconds delay = kafka::Task::until_woken;
  if (!tracker_) return delay;
  for (auto& [topic, destination] : destinations_) {
    tracker_->on_reader();
    const auto send_here = [&](const std::string& key, const std::string& value, kafka::OnDelivery done) {
      return send(topic, key, value, std::move(done));
    };
    const SharedDefinitions definitions = tracker_->definitions();
    if (!destination.definitions.publish(definitions, topic, writer, send_here, wake)) continue;
    const std::int64_t due = due_ms(destination, tracker_->version());
    if (due == INT64_MAX) continue;
    if (const std::int64_t now = monotonic_ms(); due > now) {
      delay = std::min(delay, Milliseconds(due - now));
    } else if (auto stated = tracker_->stated(); stated && stated->boundary.definitions != definitions) {
      delay = kafka::Task::at_once;
    } else if (stated) {
      send_to(topic, destination, std::move(*stated), writer, send_here, wake);
    }
  }
  return delay;
}

void StatementPublisher::send_to(const std::string& topic, Destination& destination, CaptureEnds::Stated stated,
                                 const DefinitionPublisher::Writer& writer, const DefinitionPublisher::Send& send,
                                 const std::function<void()>& wake) {
  const std::int64_t now = monotonic_ms();
  cdc::CaptureStatement& statement = stated.statement;
  statement.keep_scope_of(topic);
  statement.position = std::move(stated.boundary.position);
  if (stated.boundary.current_ms) statement.age_ms = now - *stated.boundary.current_ms;
  std::deque<Request>& requests = destination.requests;
  // No gap tells a reader to wait for a table that is in doubt.
  const bool has_doubts = stated.boundary.definitions && !stated.boundary.definitions->in_doubt.empty();
  const auto open = std::ranges::find_if(
      requests, [&](const Request& it) { return has_doubts || it.number > stated.boundary.answered; });
  if (open != requests.begin()) statement.answered = std::prev(open)->offset;
  const std::string text = statement.to_text();
  is_too_large_ = is_too_large_ || text.size() > cdc::max_statement_bytes;
  const auto delivery = std::make_shared<std::atomic<Delivery>>(is_too_large_ ? Delivery::failed : Delivery::pending);
  const auto done = [delivery, wake](const kafka::Result<kafka::Delivered>& result) {
    *delivery = result ? Delivery::done : Delivery::failed;
    wake();
  };
  if (!is_too_large_ && !send(std::string(cdc::statement_key_prefix) + writer.id, text, done)) return;
  requests.erase(requests.begin(), open);
  destination.delivery = delivery;
  destination.sent = stated.version;
  destination.sent_ms = now;
  destination.rest_ends_ms = now + static_cast<std::int64_t>(text.size() / statement_bytes_per_ms);
}

}  // namespace highwater::connect
