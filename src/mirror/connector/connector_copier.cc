#include "mirror/connector/connector_copier.h"

#include <fmt/core.h>

#include <utility>

#include "common/foundation/base/try.h"
#include "mirror/clusters/topics.h"

namespace highwater::connect::offset_mirror {

using mirroring::Item;
using mirroring::ItemState;
using mirroring::Side;
using mirroring::SourceConnectors;

TaskResult<std::optional<SourceConnectors>> ConnectorCopier::read(const std::set<std::string>& source_topics,
                                                                  const mirroring::TopicScope& scope) {
  if (mirroring::ConnectTopics found = mirroring::find_connect_topics(*config_, source_topics); found != topics_) {
    topics_ = std::move(found);
    reader_.reset();
  }
  const std::string topic = topics_.offsets.empty() ? mirroring::usual_offsets_topic : topics_.offsets;
  const std::string denial = fmt::format(
      "If the source has source connectors, the mirror's user there needs the READ permission on topic {}", topic);
  // Also a way past a topic that cannot be read.
  if (config_->text("connectors.exclude") == ".*") {
    leave_out_all("Excluded by connectors.exclude");
    return SourceConnectors();
  }
  if (!source_topics.contains(topic)) {
    // Only once, because the source logs each denial.
    if (!is_hidden_) {
      const auto hidden = mirroring::find_hidden_topics(*source_, {topic});
      if (!hidden) return mirroring::cluster_error(Side::source, hidden.error());
      is_hidden_ = !hidden->empty();
    }
    if (!topics_.offsets.empty() && !*is_hidden_)
      return fatal(fmt::format("The source has no topic {}; correct source.offset.storage.topic", topic));
    leave_out_all(*is_hidden_ ? denial : "");
    return SourceConnectors();
  }
  if (!reader_)
    reader_.emplace(*source_,
                    mirroring::client_settings(*config_, *context_, Side::source, ClientKind::consumer, "offsets"),
                    topics_);
  const auto is_done = reader_->read();
  if (!is_done && mirroring::is_denied(is_done.error())) {
    leave_out_all(denial);
    return SourceConnectors();
  }
  if (!is_done) return mirroring::cluster_error(Side::source, is_done.error());
  if (!*is_done || std::exchange(must_read_again_, false)) return std::nullopt;
  return select(reader_->connectors(), scope);
}

// What was copied stays listed, and stays on the target.
void ConnectorCopier::leave_out_all(std::string reason) {
  if (!items_) items_ = items_of(*inventory_, mirroring::ItemKind::connector);
  std::erase_if(*items_, [](const auto& entry) { return entry.second.version.empty(); });
  differing_.clear();
  remarks_.clear();
  if (!reason.empty()) (*items_)[mirroring::all_items] = {ItemState::left_out, std::move(reason)};
}

SourceConnectors ConnectorCopier::select(SourceConnectors found, const mirroring::TopicScope& scope) {
  const mirroring::Items earlier = items_.value_or(items_of(*inventory_, mirroring::ItemKind::connector));
  const std::string empty_version = mirroring::offsets_checksum({});
  for (const auto& [name, item] : earlier) {
    // Its offsets were reset on the source, or the connector was deleted there, which removes the record of its topics.
    if (item.version.empty() || (item.version == empty_version && !found.contains(name))) continue;
    if (found[name].topics.empty()) found[name].topics = item.topics;
  }
  items_.emplace();
  remarks_.clear();
  differing_.clear();
  SourceConnectors differing;
  for (auto& [name, connector] : found) {
    const Item* known = mirroring::find_item(earlier, name);
    const bool is_mirrored = mirroring::may_write_to(connector, scope.mirrored);
    if (!is_mirrored && !mirroring::may_write_to(connector, scope.ended)) continue;
    Item& item = (*items_)[name];
    if (!filter_.matches(name)) {
      item = {ItemState::left_out, "Excluded by connectors.exclude"};
    } else if (known != nullptr && !known->version.empty()) {
      item = *known;
      if (item.state == ItemState::copied) item.reason.clear();
    } else if (!is_mirrored) {
      item = {ItemState::left_out, "Its topics are no longer mirrored"};
    } else {
      item = compared_.contains(name) && known != nullptr ? *known : Item{ItemState::pending};
    }
    item.topics = connector.topics;
    if (!mirroring::is_sink_state(name)) remarks_[name] = mirroring::connector_remark(connector, scope);
    if (!filter_.matches(name) || !is_mirrored || (applied_.contains(name) && applied_.at(name) == connector.offsets))
      continue;
    differing_.insert(name);
    differing.emplace(name, std::move(connector));
  }
  std::erase_if(applied_, [this](const auto& entry) { return !items_->contains(entry.first); });
  std::erase_if(compared_, [this](const std::string& name) { return !items_->contains(name); });
  return differing;
}

void ConnectorCopier::start_over() {
  applied_.clear();
  must_read_again_ = true;
}

TaskResult<> ConnectorCopier::commit(const SourceConnectors& connectors, const mirroring::TopicScope& scope,
                                     const mirroring::TopicNames& topics) {
  for (const auto& [name, connector] : connectors) {
    if (!items_ || !items_->contains(name) || !mirroring::may_write_to(connector, topics)) continue;
    auto own = context_->other_connector(name);
    if (!own) return retriable("Reading the offsets of the target's connectors failed: " + own.error().text);
    mirroring::ConnectorEvidence evidence{
        connector, {{}, std::move(own->topics)}, own->is_running, &items_->at(name), mirroring::is_sink_state(name)};
    for (const auto& [partition, offset] : own->offsets)
      evidence.target.offsets[mirroring::sorted_text(partition)] = {partition, offset};
    mirroring::ConnectorPlan plan = mirroring::plan_connector(evidence, scope);
    if (const auto written = context_->write_offsets_of(name, plan.changes); !written)
      return retriable(fmt::format("Writing the offsets of connector {} failed: {}", name, written.error().text));
    applied_.erase(name);
    if (plan.item.state == ItemState::copied) applied_[name] = connector.offsets;
    compared_.insert(name);
    differing_.erase(name);
    items_->at(name) = std::move(plan.item);
  }
  return {};
}

void ConnectorCopier::undo_drill(const std::function<mirroring::TopicScope()>& scope) {
  for (const auto& [name, item] : items_of(*inventory_, mirroring::ItemKind::connector)) {
    if (item.state != ItemState::pending || item.version.empty() || restored_.contains(name) ||
        compared_.contains(name) || !filter_.matches(name) || mirroring::is_sink_state(name))
      continue;
    // Once a topic of it has ended, its offsets may be those of real work.
    const mirroring::TopicScope topics = scope();
    if (topics.mirrored.empty() || !item.concerns(topics.mirrored) ||
        (!topics.ended.empty() && item.concerns(topics.ended)))
      continue;
    const auto own = context_->other_connector(name);
    if (!own || own->is_running) continue;
    mirroring::ConnectorOffsets offsets;
    for (const auto& [partition, offset] : own->offsets)
      offsets[mirroring::sorted_text(partition)] = {partition, offset};
    if (context_->write_offsets_of(name, mirroring::plan_restoration(item, offsets))) restored_.insert(name);
  }
}

void ConnectorCopier::name_running(const SourceConnectors& connectors) {
  for (const auto& [name, connector] : connectors)
    if (connector.is_running && items_->contains(name) && items_->at(name).state == ItemState::copied)
      items_->at(name).reason = "The connector was not stopped on the source, so it may repeat its last records";
}

std::optional<mirroring::Items> ConnectorCopier::items(const std::string& waiting, const std::string& overdue) const {
  std::optional<mirroring::Items> items = items_;
  if (!items) return items;
  for (const std::string& name : differing_) {
    Item& item = items->at(name);
    if (item.state == ItemState::pending)
      item.reason =
          waiting + (restored_.contains(name) ? ". The target has the offsets that were copied last"
                                              : ". If the connector has its own offsets on the target, it could skip "
                                                "input there; check those offsets before you start the connector");
    if (item.state == ItemState::copied) item.reason = overdue;
  }
  for (const auto& [name, remark] : remarks_)
    if (Item& item = items->at(name); item.state == ItemState::copied && !remark.empty())
      item.reason += (item.reason.empty() ? "" : ". ") + remark;
  for (const std::string& topic : topics_.others)
    (*items)["those in topic " + topic] = {
        ItemState::left_out,
        "A mirror copies offsets from only one Connect cluster; select it with source.offset.storage.topic"};
  return items;
}

}  // namespace highwater::connect::offset_mirror
