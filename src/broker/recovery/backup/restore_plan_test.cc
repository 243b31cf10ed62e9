#include "broker/recovery/backup/restore_plan.h"

#include <doctest/doctest.h>

namespace highwater::node::backup {
namespace {

TEST_CASE("a restored node leads and votes only if no other node can have more") {
  using Metadata = RestorePlan::Metadata;
  for (unsigned bits = 0; bits < 16; ++bits) {
    CAPTURE(bits);
    const RestoredNode node{(bits & 1) != 0, (bits & 2) != 0, (bits & 4) != 0, (bits & 8) != 0};
    const RestorePlan plan = plan_restore(node);
    const bool has_peers = !node.is_controller || node.has_other_voters || node.has_other_brokers;
    const bool peers_went_on = has_peers && !node.is_whole_cluster;
    CHECK(plan.are_logs_suspect == peers_went_on);
    CHECK((plan.metadata == Metadata::fetch_before_voting) ==
          (peers_went_on && node.is_controller && node.has_other_voters));
    // No other copy of the metadata may remain that has the old numbers at the same offsets.
    CHECK((plan.metadata == Metadata::raise_numbers) ==
          (!peers_went_on && node.is_controller && !node.has_other_voters));
    CHECK((plan.metadata == Metadata::fetch) == (!peers_went_on && !node.is_controller));
  }
}

}  // namespace
}  // namespace highwater::node::backup
