// Connectors use Kafka with the worker's credentials. This keeps them within the rights of their owners: it approves
// configurations, and on the leader it pauses a connector while its owner has left or lacks a right. Thread-safe; calls
// may block.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "connect/runtime/cluster/worker.h"
#include "service/host/owner_rights.h"

namespace highwater::connect {

class Owners {
 public:
  // Both outlive the object.
  Owners(services::Context& context, Worker& worker) : context_(context), worker_(worker), rights_(context) {}

  // For Worker::on_leadership(). Pauses the connectors that lost their right while no worker ran, before they start.
  void check_before_jobs();
  void start();
  void stop();
  // Checks soon, as after a change.
  void wake() const { task_.wake(); }

  // For ConfigWriter::Change::approve. Without a `requested` owner, a group keeps its connector, and any other goes to
  // the caller. Both the caller and the owner need the rights.
  ApiResult<Owner> approve(const services::UserPtr& caller, const std::string& requested, const ConnectorState* before,
                           const ConnectorConfig& parsed, int tasks);
  // Before that: adds restricted_key if that owner is no operator.
  ApiResult<> restrict_for_owner(const services::UserPtr& caller, const std::string& requested,
                                 ConfigWriter::Change& change);
  // Fails unless the user may use the connector's topics and group.
  ApiResult<> require_uses(const services::User& user, const ConnectorConfig& parsed);
  // Why the connector may not run in its owner's name; empty if it may.
  ApiResult<std::string> find_loss(const ConnectorState& state);
  // See OwnerRights.
  Json service_warning() { return rights_.service_warning(); }
  Json work_warning(const std::string& name, const ConnectorState& state);
  // A work_problem() if a sink's pattern matches none of the worker's `topics`, and its consumer lacks a right.
  Json pattern_problem(const ConnectorConfig& parsed, const std::set<std::string>& topics);
  // On the leader: makes `principal` the owner, who needs the rights to create the connector. See find_owner() of
  // OwnerRights for who may name whom. Returns the previous owner.
  ApiResult<std::string> hand_over(const services::UserPtr& caller, const std::string& name,
                                   const std::string& principal);

 private:
  using Topics = std::vector<std::string>;
  using Review = services::OwnerRights::Review;

  ApiResult<Topics> list_topics();
  // Null if the change names none, and no group owns the connector.
  ApiResult<services::UserPtr> find_owner(const services::UserPtr& caller, const std::string& requested,
                                          const ConnectorState* before);
  // Returns whether the user is an operator.
  ApiResult<bool> require_creation(const services::User& user, const ConnectorState* before,
                                   const ConnectorConfig& parsed);
  ApiResult<> check_share(const std::string& user, const std::string& name, int tasks) const;
  ApiResult<Owner> record(const services::User& user, std::span<const services::Permission> permissions);
  bool is_checked(const ConnectorState& state) const {
    return rights_.applies_to(state.owner.principal, state.owner.grants);
  }
  // For OwnerRights::Needs.
  std::vector<services::OwnerGrants::Grants> needs_of(const ConnectorState& state) const;
  // `topics` is filled when it is first needed.
  ApiResult<Review> review(const ConnectorState& state, std::optional<Topics>& topics);
  ApiResult<> apply(const std::string& name, const ConnectorState& seen, const Review& review);
  services::OwnerAccounts::Principals principals() const;
  void check_connectors();
  kafka::Milliseconds check();

  services::Context& context_;
  Worker& worker_;
  services::OwnerRights rights_;
  std::mutex mutex_;  // guards the creation of admin_
  std::optional<kafka::Admin> admin_;
  bool was_leader_ = false;  // only for the task
  std::atomic<bool> is_becoming_leader_ = false;
  kafka::Task task_;
};

bool owner_has_left(const ConnectorState& state);

}  // namespace highwater::connect
