// `highwater topic restore` writes with mirror appends; see docs/dev/formats/backup.md#restoring-a-topic.
#pragma once

#include <string_view>

namespace highwater::api {

// The value of `highwater.mirror` begins with this while a topic is restored.
inline constexpr std::string_view restore_lock_prefix = "(restore) ";

}  // namespace highwater::api
