// Writes the version and a stack trace to standard error when the process crashes. docs/cluster/failures.md shows how
// to turn the addresses into line numbers.
#pragma once

namespace highwater::program {

// Call once, first in main(). The process still ends by the signal, so exit status and core dump are unchanged.
// Sanitizers keep their own reports.
void install_crash_report(const char* program);

}  // namespace highwater::program
