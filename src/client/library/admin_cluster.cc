// The public admin API: brokers, the quorum and features.
#include <fmt/format.h>

#include "client/admin/nodes.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {

Result<ClusterFacts> Admin::describe_cluster(Fenced brokers) {
  const auto fenced = brokers == Fenced::include ? admin::FencedBrokers::include : admin::FencedBrokers::omit;
  HW_ASSIGN(const auto cluster, body_->run("Describing the cluster", admin::describe_cluster(body_->handle(), fenced)));
  ClusterFacts facts{.id = cluster.id, .controller = cluster.controller};
  for (const admin::Node& node : cluster.nodes) facts.brokers.push_back(to_program(node));
  return facts;
}

Result<QuorumFacts> Admin::describe_quorum() {
  const auto quorum = body_->run("Describing the quorum", admin::describe_quorum(body_->handle()));
  if (!quorum) return std::unexpected(quorum.error());
  QuorumFacts facts{.leader = quorum->leader, .epoch = quorum->epoch, .high_watermark = quorum->high_watermark};
  for (const auto& voter : quorum->voters) facts.voters.push_back({voter.id, voter.log_end_offset});
  for (const auto& observer : quorum->observers) facts.observers.push_back({observer.id, observer.log_end_offset});
  return facts;
}

Result<std::map<std::string, FeatureLevels>> Admin::describe_features() {
  const auto versions = body_->run("Describing features", admin::describe_versions(body_->handle()));
  if (!versions) return std::unexpected(versions.error());
  std::map<std::string, FeatureLevels> features;
  for (const auto& [name, range] : versions->supported_features)
    features[name] = {.level = 0, .lowest = range.lowest, .highest = range.highest};
  for (const auto& [name, level] : versions->finalized_features) features[name].level = level;
  return features;
}

Result<void> Admin::upgrade_feature(const std::string& feature, std::int16_t level) {
  return body_->run(fmt::format("Upgrading {} to {}", feature, level),
                    admin::single(admin::update_features(body_->handle(), {.levels = {{feature, level}}})));
}

Result<void> Admin::unregister_broker(std::int32_t broker) {
  return body_->run(fmt::format("Unregistering broker {}", broker), admin::unregister_broker(body_->handle(), broker));
}

Result<void> Admin::unregister_controller(std::int32_t controller) {
  return body_->run(fmt::format("Unregistering controller {}", controller),
                    admin::unregister_controller(body_->handle(), controller));
}

}  // namespace highwater::kafka
