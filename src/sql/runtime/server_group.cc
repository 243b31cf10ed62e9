#include "sql/runtime/server_group.h"

#include <ranges>
#include <utility>

namespace highwater::sql {
namespace {

using Protocol = kafka::GroupProtocol;

constexpr kafka::Milliseconds retry_delay{5'000};

// Every member gets all URLs, one per line.
kafka::Result<Protocol::Assignments> share_urls(const std::string&, const std::vector<Protocol::Member>& members) {
  std::string urls;
  for (const Protocol::Member& member : members) urls += member.metadata + '\n';
  Protocol::Assignments assignments;
  for (const Protocol::Member& member : members) assignments[member.id] = urls;
  return assignments;
}

kafka::Config member_config(const ServerSettings& settings) {
  kafka::Config config = settings.client;
  config["group.id"] = settings.prefix() + "_servers";
  config.erase("group.instance.id");
  // A crashed server leaves this group when it leaves those of the queries.
  for (const auto& [key, fallback] : {std::pair{"session.timeout.ms", "10000"}, {"heartbeat.interval.ms", "3000"}}) {
    const auto own = settings.streams.find(std::string("consumer.") + key);
    if (own != settings.streams.end()) config[key] = own->second;
    config.emplace(key, fallback);
  }
  return config;
}

}  // namespace

ServerGroup::ServerGroup(const ServerSettings& settings, Logger log)
    : settings_(settings), log_(std::move(log)), task_(settings.runtime.create_task([this] { return step(); })) {}

void ServerGroup::stop() {
  task_.stop();
  member_.reset();
}

std::set<std::string> ServerGroup::peers() const {
  const std::lock_guard lock(mutex_);
  return peers_;
}

kafka::Result<kafka::GroupEvent> ServerGroup::poll() {
  if (!member_) {
    const Protocol protocol{.type = "highwater-sql",
                            .names = {"urls-3"},
                            .metadata = [url = settings_.url](const std::string&) { return url; },
                            .assign = share_urls};
    HW_ASSIGN(kafka::GroupMember opened,
              kafka::GroupMember::open(member_config(settings_), protocol, settings_.runtime));
    member_.emplace(std::move(opened)).on_ready(task_.waker());
  }
  return member_->poll(kafka::Milliseconds(0));
}

kafka::Milliseconds ServerGroup::step() {
  const kafka::Result<kafka::GroupEvent> event = poll();
  if (!event) {
    if (std::exchange(last_error_, event.error().text) != event.error().text)
      log_.warn("Cannot find the other servers, so the status of queries may leave them out: {}", last_error_);
    member_.reset();
    return retry_delay;
  }
  if (event->kind == kafka::GroupEvent::Kind::none) return kafka::Task::until_woken;
  if (event->kind != kafka::GroupEvent::Kind::assigned) return kafka::Task::at_once;
  std::set<std::string> urls;
  for (const auto line : std::views::split(event->assignment, '\n'))
    if (!line.empty()) urls.emplace(line.begin(), line.end());
  urls.erase(settings_.url);
  last_error_.clear();
  const std::lock_guard lock(mutex_);
  peers_ = std::move(urls);
  return kafka::Task::at_once;
}

}  // namespace highwater::sql
