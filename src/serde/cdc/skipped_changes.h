// How a capture status says that skipped.operations leaves out inserts, updates or deletes.
#pragma once

namespace highwater::cdc {

// A key of CaptureStatus::gaps that no topic can have.
inline constexpr char skipped_changes_key[] = "/skipped.operations";

}  // namespace highwater::cdc
