// The offsets that --to-earliest, --shift-by and the other reset options mean, for the tools of all kinds of groups.
// Kafka: org.apache.kafka.tools.GroupOffsetsResetter.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/kafka/consumer_groups/offsets_file.h"
#include "toolkit/framework/options.h"

namespace highwater::tools {

using ResetPlan = std::map<PartitionName, Offset>;
using ResetPlans = std::map<std::string, ResetPlan>;  // by group

// Since 1970, for --by-duration.
std::int64_t milliseconds_now();
// Refuses partitions that do not exist or have no leader.
Outcome<void> check_partitions(Session& session, const PartitionNames& partitions);
// Empty without --from-file.
Outcome<OffsetsFile> read_offsets_file(const Options& options, const std::vector<std::string>& groups);
Outcome<ResetPlan> plan_reset(Session& session, const Options& options, const std::string& group,
                              const OffsetsFile& file, const PartitionNames& partitions);
// For --to-current: the known offset of each partition, or else its end.
Outcome<ResetPlan> plan_current(Session& session, const PartitionNames& partitions, const ResetPlan& known);

// Rows begin with the group, unless there is exactly one --group.
void print_reset_csv(const ResetPlans& plans, const Options& options);
void print_reset_table(const ResetPlans& plans);

}  // namespace highwater::tools
