#include "connect/runtime/tasks/capture_ends.h"

#include <algorithm>
#include <iterator>

namespace highwater::connect {
namespace {

constexpr int max_listing_misses = 20;  // a broker may not know a new topic yet

bool raise_end(cdc::PartitionEnds& ends, std::size_t partition, std::int64_t end) {
  if (ends.offsets.size() <= partition) ends.offsets.resize(partition + 1);
  if (ends.offsets[partition] >= end) return false;
  ends.offsets[partition] = end;
  return true;
}

bool is_among(const CaptureEnds::Patterns& patterns, const std::string& topic) {
  return patterns && cdc::has_topic(*patterns, topic);
}

}  // namespace

void CaptureEnds::set_topics(Patterns captured, const std::set<std::string>& written) {
  captured_ = std::move(captured);
  if (captured_)
    for (const std::string& name : *captured_)
      if (!name.ends_with(cdc::every_topic)) index_of(name);
  for (const std::string& name : written) index_of(name);
  for (std::uint32_t index = 0; index < topics_.size(); ++index) {
    topics_[index].is_captured = is_among(captured_, topics_[index].name);
    classify(index);
  }
  ++version_.news;
}

std::uint32_t CaptureEnds::index_of(std::string_view name) {
  if (last_index_ < topics_.size() && topics_[last_index_].name == name) return last_index_;
  if (const auto known = indexes_.find(name); known != indexes_.end()) return last_index_ = known->second;
  last_index_ = static_cast<std::uint32_t>(topics_.size());
  indexes_.emplace(name, last_index_);
  Topic& topic = topics_.emplace_back(std::string(name));
  topic.is_captured = is_among(captured_, topic.name);
  classify(last_index_);
  return last_index_;
}

// Offsets mean nothing without the id of their topic.
void CaptureEnds::classify(std::uint32_t index) {
  const Topic& topic = topics_[index];
  unknown_.erase(index);
  unlisted_.erase(index);
  if (!topic.is_captured || topic.is_hidden) return;
  if (topic.is_listed && (!topic.ends.topic_id.empty() || topic.ends.offsets.empty())) return;
  unknown_.insert(index);
  if (!topic.has_listing) unlisted_.insert(index);
}

// -- Records --

CaptureEnds::Ticket CaptureEnds::on_sending(std::string_view topic) {
  ++spans_.rbegin()->second.unanswered;
  Ticket ticket;
  ticket.span = static_cast<std::uint64_t>(open_span());
  ticket.topic = index_of(topic);
  return ticket;
}

void CaptureEnds::on_delivered(Ticket ticket, std::int32_t partition, std::int64_t offset) {
  const auto topic = static_cast<std::uint32_t>(ticket.topic);
  std::int64_t& end = spans_.at(static_cast<std::int64_t>(ticket.span)).written[{topic, partition}];
  end = std::max(end, offset + 1);
  on_answered(ticket);
}

void CaptureEnds::on_unsent(Ticket ticket) { on_answered(ticket); }

void CaptureEnds::on_refused(Ticket ticket) {
  ++refused_;
  on_answered(ticket);
}

void CaptureEnds::on_answered(Ticket ticket) {
  if (--spans_.at(static_cast<std::int64_t>(ticket.span)).unanswered == 0) advance();
}

void CaptureEnds::on_skipped(std::int64_t count) {
  skipped_ = count;
  advance();
}

void CaptureEnds::on_boundary(Boundary boundary) {
  const auto closed = std::prev(spans_.end());
  closed->second.boundary = std::move(boundary);
  // A span that only waits for others or for a commit joins the next, so that their number stays bounded.
  if (closed != spans_.begin() && std::prev(closed)->second.unanswered == 0) {
    const auto earlier = std::prev(closed);
    closed->second.written.merge(earlier->second.written);
    closed->second.listed.merge(earlier->second.listed);
    spans_.erase(earlier);
  }
  spans_.try_emplace(closed->first + 1);
}

void CaptureEnds::on_snapshot(SharedDefinitions definitions) {
  if (version_.span == 0) boundary_.definitions = std::move(definitions);
}

void CaptureEnds::on_committed() {
  committed_ = open_span() - 1;
  advance();
}

void CaptureEnds::advance() {
  while (refused_ == skipped_ && spans_.begin()->first <= committed_ && spans_.begin()->second.unanswered == 0) {
    auto entry = spans_.extract(spans_.begin());
    Span& span = entry.mapped();
    bool is_news = version_.span == 0 || span.boundary.answered != boundary_.answered ||
                   span.boundary.held != boundary_.held || span.boundary.definitions != boundary_.definitions;
    for (const auto& [place, end] : span.written) {
      Topic& topic = topics_[place.first];
      is_news |= raise_end(topic.ends, static_cast<std::size_t>(place.second), end) && topic.is_captured;
      topic.is_hidden = false;
      classify(place.first);
    }
    for (const auto& [index, listing] : span.listed) {
      is_news |= apply_listing(topics_[index], listing);
      classify(index);
    }
    boundary_ = std::move(span.boundary);
    version_ = {entry.key(), version_.news + (is_news ? 1 : 0)};
  }
}

// -- Listings --

std::set<std::string> CaptureEnds::topics_to_list(Scope scope) const {
  std::set<std::string> names;
  for (const std::uint32_t index : unlisted_) names.insert(topics_[index].name);
  if (scope == Scope::all)
    for (const Topic& topic : topics_)
      if (topic.is_captured && !topic.is_hidden) names.insert(topic.name);
  return names;
}

void CaptureEnds::on_listed(const std::string& name, Listing listing) {
  const std::uint32_t index = index_of(name);
  spans_.rbegin()->second.listed[index] = std::move(listing);
  topics_[index].has_listing = true;
  classify(index);
}

// Returns whether anything has changed.
bool CaptureEnds::apply_listing(Topic& topic, const Listing& listing) {
  topic.has_listing = false;
  if (!listing) {
    topic.is_listed = false;
    return !std::exchange(topic.is_hidden, true);
  }
  bool has_changed = !std::exchange(topic.is_listed, true);
  if (listing->topic_id.empty()) {
    if (!topic.ends.topic_id.empty() || topic.ends.offsets.empty() || ++topic.misses < max_listing_misses)
      return has_changed;
    topic.ends.offsets.clear();
    topic.misses = 0;
    return true;
  }
  // The records so far may be in either topic, so only a later listing tells where the new one ends.
  if (!topic.ends.topic_id.empty() && topic.ends.topic_id != listing->topic_id) {
    topic.ends.offsets.clear();
    topic.is_listed = false;
  }
  has_changed |= std::exchange(topic.ends.topic_id, listing->topic_id) != listing->topic_id;
  for (std::size_t partition = 0; partition < listing->offsets.size(); ++partition)
    has_changed |= raise_end(topic.ends, partition, listing->offsets[partition]);
  return has_changed;
}

std::optional<CaptureEnds::Stated> CaptureEnds::stated() const {
  if (version().span == 0) return std::nullopt;
  Stated result{version_, boundary_, {}};
  for (const Topic& topic : topics_) {
    if (!topic.is_captured || topic.is_hidden) continue;
    if (is_among(boundary_.held, topic.name) ||
        (boundary_.definitions && cdc::has_topic(boundary_.definitions->in_doubt, topic.name))) {
      result.statement.held.insert(topic.name);
    } else {
      result.statement.topics.emplace(topic.name, topic.ends);
    }
  }
  return result;
}

}  // namespace highwater::connect
