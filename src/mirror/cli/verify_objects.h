// The part of `verify` that reads settings, groups, connectors' offsets, schemas and ACLs on both sides.
#pragma once

#include <vector>

#include "mirror/cli/listing.h"
#include "mirror/cli/object_comparison.h"
#include "mirror/cli/sites.h"

namespace highwater::mirror_cli {

struct VerifiedMirror {
  const Invocation& call;
  const Mirror& mirror;
  const connect::Config& settings;
  const Json& report;
  mirroring::Inventory inventory;
  mirroring::TopicNames selection;        // from --topic
  std::map<std::string, Ending> endings;  // of the selected topics that have a copy
  Ending ending = Ending::none;           // of the whole mirror

  // Null if there is none.
  const mirroring::Item* item(mirroring::ItemKind kind, const std::string& name) const {
    return find_item(items_of(inventory, kind), name);
  }
  // The inventory already says why it differs.
  bool is_listed(mirroring::ItemKind kind, const std::string& name) const {
    return item(kind, name) != nullptr && item(kind, name)->state >= mirroring::ItemState::left_out;
  }
  // That of the object's topics.
  Ending ending_of(const mirroring::TopicNames& topics) const;
};

// One part for each kind of which the mirror has any. With a selection, only settings and groups.
std::vector<tools::comparison::Part> verify_objects(VerifiedMirror verified, Site& source, Site& target);
// verify_schemas.cc
Result<void> verify_schemas(const VerifiedMirror& verified, tools::comparison::Part& part);

}  // namespace highwater::mirror_cli
