# Much of a unit's compile time goes to parsing headers and instantiating the classes that they use. Each group of targets
# shares a precompiled header with what most of them include. A file still includes what it uses: clang-tidy and the preset
# `dev` see none of our headers precompiled.
set(highwater_system_headers
  <algorithm> <array> <atomic> <bit> <charconv> <chrono> <compare> <coroutine> <cstddef> <cstdint> <cstdio> <cstdlib>
  <cstring> <deque> <expected> <functional> <iterator> <limits> <map> <memory> <mutex> <optional> <set> <span> <string>
  <string_view> <system_error> <tuple> <type_traits> <unordered_map> <utility> <variant> <vector> <fmt/format.h>)
set(highwater_header_groups "")

# highwater_header_group(NAME PATTERN HEADER...): the targets that match PATTERN, and no earlier group, get these headers.
# A target that matches none gets the group `system`.
function(highwater_header_group name pattern)
  set(highwater_header_groups ${highwater_header_groups} ${name} PARENT_SCOPE)
  set(highwater_${name}_pattern ${pattern} PARENT_SCOPE)
  list(TRANSFORM ARGN REPLACE "^[^<].*" "\"\\0\"")
  set(highwater_${name}_headers ${highwater_system_headers} ${ARGN} PARENT_SCOPE)
endfunction()

if(HIGHWATER_UNITY)
  set(containers <absl/container/btree_map.h> <absl/container/flat_hash_map.h> <absl/container/inlined_vector.h>)
  set(base ids.h log.h random.h result.h slice.h time.h)
  list(TRANSFORM base PREPEND common/foundation/base/)
  set(protocol foundation/wire/reader.h foundation/wire/values.h foundation/wire/writer.h protocol/api/error_code.h
    protocol/records/batch_builder.h protocol/records/record.h)
  list(TRANSFORM protocol PREPEND common/)
  list(PREPEND protocol ${containers} ${base})
  set(metadata ${protocol} common/machines/configs/broker_settings.h common/machines/configs/topic_settings.h
    common/machines/metadata/image.h)
  highwater_header_group(system "^cli_main$" ${containers})
  highwater_header_group(machines "^(common|broker)_machines_|^common_protocol_messages" ${metadata})
  highwater_header_group(broker "^broker_(engine_|server_|node$|test$)" ${metadata} common/io/file.h common/io/on_worker.h
    common/link/call.h broker/engine/routing/cores.h)
  highwater_header_group(services
    "^(apply|connect|console|mirror|registry|rest|serde|service|sql|common_http|cli_service|cli_schema)(_|$)|^client_library$"
    ${containers} ${base} common/foundation/json/json.h common/http/message.h highwater/serde.h)
  highwater_header_group(client "^(client|cli|sim|common_link)(_|$)" ${protocol} common/link/call.h client/cluster/cluster.h
    client/admin/call.h)
else()
  highwater_header_group(system ".")
endif()

# Returns the target that holds the precompiled header of `target`, and creates it at first use.
function(highwater_precompiled_header result target)
  set(chosen system)
  foreach(group ${highwater_header_groups})
    if(target MATCHES "${highwater_${group}_pattern}")
      set(chosen ${group})
      break()
    endif()
  endforeach()
  set(name precompiled_${chosen})
  set(headers ${highwater_${chosen}_headers})
  # Clang refuses a precompiled header of another optimization level or exception mode.
  get_target_property(options ${target} COMPILE_OPTIONS)
  list(FILTER options INCLUDE REGEX "^-O|^-fno-exceptions")
  if(options AND NOT CMAKE_CXX_FLAGS_RELEASE STREQUAL options)
    string(REGEX REPLACE "[-;]+" _ name "${name}${options}")
  endif()
  set(${result} ${name} PARENT_SCOPE)
  if(TARGET ${name})
    return()
  endif()
  add_library(${name} OBJECT ${CMAKE_SOURCE_DIR}/build_support/cmake/empty.cc)
  target_precompile_headers(${name} PRIVATE ${headers})
  target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/src ${CMAKE_BINARY_DIR}/generated ${CMAKE_SOURCE_DIR}/include)
  target_compile_options(${name} PRIVATE ${options})
  add_dependencies(${name} generated)
  set_target_properties(${name} PROPERTIES EXCLUDE_FROM_ALL ON EXPORT_COMPILE_COMMANDS OFF
    CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/build_support/cmake/precompile.sh)
endfunction()

function(highwater_use_precompiled)
  foreach(target ${ARGN})
    get_target_property(is_disabled ${target} DISABLE_PRECOMPILE_HEADERS)
    if(NOT is_disabled)
      highwater_precompiled_header(holder ${target})
      target_precompile_headers(${target} REUSE_FROM ${holder})
    endif()
  endforeach()
endfunction()
