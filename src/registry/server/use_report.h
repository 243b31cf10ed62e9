// GET /highwater/uses: the topics that subjects belong to, and those of the registry itself
// (docs/dev/formats/topic-use.md).
#pragma once

#include "registry/server/call.h"

namespace highwater::registry {

Outcome<Json> report_uses(const Call& call);

}  // namespace highwater::registry
