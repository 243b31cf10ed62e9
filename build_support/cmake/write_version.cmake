# cmake -DVERSION=... -DOUTPUT=... -P write_version.cmake: writes the definitions of src/common/program/daemon/version.h if they changed.
set(commit "$Format:%H$")  # `git archive` fills this in
if(commit MATCHES "^[0-9a-f]+$")
  string(SUBSTRING ${commit} 0 12 commit)
else()
  execute_process(COMMAND git --no-optional-locks --git-dir=.git describe --always --abbrev=12 --exclude=* --dirty=-modified
    WORKING_DIRECTORY ${CMAKE_CURRENT_LIST_DIR}/../.. OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
if(commit STREQUAL "")
  set(commit unknown)
endif()
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT [[
#include "common/program/daemon/version.h"

const std::string_view highwater::program::release_version = "@VERSION@";
const std::string_view highwater::program::build_commit = "@commit@";
]] @ONLY)
