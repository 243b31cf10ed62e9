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
  # These are found from src/, so that the text of a precompiled header is the same in every clone.
  set(instances ../build_support/precompiled)
  list(APPEND base ${containers} ${instances}/standard_instances.h)
  set(protocol foundation/wire/reader.h foundation/wire/values.h foundation/wire/writer.h protocol/api/error_code.h
    protocol/records/batch_builder.h protocol/records/record.h)
  list(TRANSFORM protocol PREPEND common/)
  list(PREPEND protocol ${base})
  set(metadata ${protocol} common/machines/configs/broker_settings.h common/machines/configs/topic_settings.h
    ${instances}/metadata_instances.h)
  set(services ${base} <filesystem> <ranges> common/foundation/json/json.h common/http/client/client.h common/protocol/api/error_code.h
    highwater/admin.h highwater/client.h highwater/runtime.h ${instances}/service_instances.h)
  highwater_header_group(system "^cli_main$" ${containers} ${instances}/standard_instances.h)
  highwater_header_group(machines "^(common|broker)_machines_|^common_(protocol_messages|link)" ${metadata})
  highwater_header_group(broker "^broker_(engine_|recovery_|server_|node|test$)" ${metadata} common/io/file.h common/io/on_worker.h
    common/link/call.h broker/engine/routing/cores.h broker/engine/log/storage/log_store.h
    broker/engine/replication/partition/partition.h broker/engine/quorum/metadata_log/metadata_publisher.h)
  highwater_header_group(connect "^(connect|mirror)_" ${services} connect/api/connector.h)
  highwater_header_group(sql "^sql_" ${services} sql/catalog/catalog.h)
  highwater_header_group(services "^(apply|console|registry|rest|serde|service|toolkit_service|cli_schema|toolkit_usage|toolkit_decoding|toolkit_decoders|toolkit_records)(_|$)|^client_library$"
    ${services})
  highwater_header_group(client "^(client|cli|toolkit|sim)(_|$)" ${protocol} common/link/call.h client/cluster/cluster.h client/admin/call.h
    client/admin/configs.h client/admin/topics.h)
else()
  highwater_header_group(system ".")
endif()

function(highwater_header_group_of result target)
  set(${result} system PARENT_SCOPE)
  foreach(group ${highwater_header_groups})
    if(target MATCHES "${highwater_${group}_pattern}")
      set(${result} ${group} PARENT_SCOPE)
      break()
    endif()
  endforeach()
endfunction()

# Returns the target that holds the precompiled header of `target`, and creates it at first use. All optimization levels share one
# (compiler.cmake), but the exception modes cannot.
function(highwater_precompiled_header result target)
  highwater_header_group_of(group ${target})
  set(headers ${highwater_${group}_headers})
  get_target_property(options ${target} COMPILE_OPTIONS)
  list(FILTER options INCLUDE REGEX "^-fno-exceptions")
  string(REPLACE - _ name precompiled_${group}${options})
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
    CXX_COMPILER_LAUNCHER "${highwater_timer};${CMAKE_SOURCE_DIR}/build_support/cmake/precompile.sh")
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
