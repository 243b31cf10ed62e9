// Whether a lookup also lists the groups of a user, or the users of a group.
#pragma once

namespace highwater::auth {

enum class Related : bool { omit, include };

}  // namespace highwater::auth
