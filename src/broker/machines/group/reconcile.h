// The next step of a member from what it has to what it shall have. A member first gives up what is not its own any
// more, then moves on to the epoch of the target assignment, and gets each partition once nobody else has it.
// Kafka: org.apache.kafka.coordinator.group.modern.consumer.CurrentAssignmentBuilder.
#pragma once

#include <optional>
#include <string_view>

#include "broker/machines/group/consumer_group.h"
#include "common/machines/metadata/image.h"

namespace highwater::group {

struct Heard {
  // All partitions that the member still has, as it says; nothing: it did not say.
  std::optional<Partitions> owned;
  bool subscription_changed = false;
};

// A later version wrote a state that this one does not know, and the member still has partitions, or may have: it must
// begin anew.
bool must_rejoin(const ConsumerMember& member, const std::optional<Partitions>& owned);

// `member` is in the group.
CurrentAssignment next_assignment(const ConsumerGroup& group, std::string_view member, const Heard& heard,
                                  const metadata::MetadataImage& image);

}  // namespace highwater::group
