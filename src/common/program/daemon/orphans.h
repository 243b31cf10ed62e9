// In a container, the program is process 1, and so becomes the parent of every process whose own parent has ended.
#pragma once

namespace highwater::program {

// If this is process 1, starts a thread that collects such children within seconds of their end. The code that starts a
// child of its own must wait for it sooner.
void reap_orphans_if_init();

}  // namespace highwater::program
