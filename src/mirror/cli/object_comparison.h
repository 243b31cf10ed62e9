// Compares the objects beside the records, while both clusters are in use. Pure.
//
// What the mirror has yet to copy is a lag, not a difference. The inventory tells the two apart: it says what the
// mirror copied last. So read the report first, then the target, then the source.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "mirror/clusters/connect_offsets.h"
#include "mirror/clusters/registry.h"
#include "mirror/inventory/group_plan.h"
#include "toolkit/comparison/report.h"

namespace highwater::mirror_cli {

namespace mirroring = connect::mirroring;

// After the end of a mirror, the target's objects go on by themselves.
enum class Ending : std::uint8_t {
  none,
  failed_over,  // the last changes were never copied, as expected
  promoted,     // the source must not have changed since
  reversed,     // the source now follows the target
};

// `item` is null if the inventory has none.
struct ComparedGroup {
  std::string name;
  mirroring::GroupOffsets source, target;
  kafka::Offsets done;  // of a share group: the source's end minus its lag, which the target may have reached
  const mirroring::Item* item = nullptr;
};
// Of the topics in `endings`.
void compare_group(const ComparedGroup& group, const mirroring::CopiedRanges& ranges,
                   const std::map<std::string, Ending>& endings, tools::comparison::Part& part);

void compare_connector(const std::string& name, const mirroring::ConnectorOffsets& source,
                       const mirroring::ConnectorOffsets& target, const mirroring::Item* item, Ending ending,
                       tools::comparison::Part& part);

// Either is null if that registry lacks it. Returns whether the target must be asked if the two texts are one schema.
bool compare_version(const mirroring::VersionKey& key, const mirroring::SchemaVersion* source,
                     const mirroring::SchemaVersion* target, const mirroring::Item* item, Ending ending,
                     tools::comparison::Part& part);

// Nothing is a default.
void compare_value(const std::string& name, const std::optional<std::string>& source,
                   const std::optional<std::string>& target, tools::comparison::Part& part);

}  // namespace highwater::mirror_cli
