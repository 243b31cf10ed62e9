// Files whose place differs between Linux distributions. The libraries in the archive know only Debian's places.
#pragma once

#include <string>

namespace highwater {

// The file with the system's trusted certificates; empty if there is none.
std::string system_ca_file();

// The directory of the running program, without a final slash.
std::string program_directory();

}  // namespace highwater
