highwater_component(cli USES common client broker serde toolkit)

highwater_compile_together(cli_shared cli/commands cli/kafka/console_consumer cli/kafka/console_producer
  cli/kafka/acls cli/kafka/consumer_groups cli/kafka/topics cli/record_io cli/verify)
highwater_compile_together(cli_tools cli/balance cli/dispatch/all cli/grow cli/kafka/* cli/spare cli/status)
highwater_compile_together(cli_diagnosis cli/debug cli/top)
highwater_compile_together(cli_recovery cli/restore cli/tiered)

highwater_module(cli/kafka/acls ADMIN NO_EXCEPTIONS DEPS toolkit/formats toolkit/framework client/admin client/rights)
highwater_module(cli/kafka/broker_api_versions ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries client/admin common/protocol/api)
highwater_module(cli/kafka/client_metrics ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries)
highwater_module(cli/kafka/cluster ADMIN NO_EXCEPTIONS DEPS toolkit/framework cli/kafka/broker_api_versions client/admin)
highwater_module(cli/kafka/configs ADMIN NO_EXCEPTIONS
  DEPS toolkit/framework toolkit/queries client/admin common/foundation/crypto common/io/linux common/machines/configs common/protocol/api)
highwater_module(cli/record_io NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries client/consumer client/producer common/io common/io/linux
  common/protocol/records)
highwater_module(cli/kafka/console_consumer NO_EXCEPTIONS
  DEPS toolkit/formats toolkit/framework cli/record_io client/consumer common/machines/configs)
highwater_module(cli/kafka/console_producer NO_EXCEPTIONS DEPS toolkit/framework cli/record_io client/producer)
highwater_module(cli/kafka/console_share_consumer NO_EXCEPTIONS DEPS toolkit/framework cli/kafka/console_consumer cli/record_io client/share)
highwater_module(cli/kafka/consumer_groups ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries common/machines/configs)
highwater_module(cli/kafka/consumer_perf_test NO_EXCEPTIONS DEPS toolkit/framework cli/record_io)
highwater_module(cli/kafka/delegation_tokens ADMIN NO_EXCEPTIONS
  DEPS toolkit/framework client/admin common/foundation/crypto common/machines/configs)
highwater_module(cli/kafka/delete_records ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries)
highwater_module(cli/kafka/dump_log NO_EXCEPTIONS DEPS toolkit/formats toolkit/framework common/foundation/crypto common/protocol/records)
highwater_module(cli/kafka/e2e_latency NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries cli/record_io)
highwater_module(cli/kafka/features ADMIN NO_EXCEPTIONS DEPS toolkit/framework client/admin common/machines/metadata)
highwater_module(cli/kafka/get_offsets ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries common/protocol/api)
highwater_module(cli/kafka/groups ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries)
highwater_module(cli/kafka/leader_election ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries client/admin)
highwater_module(cli/kafka/log_dirs ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries client/admin)
highwater_module(cli/kafka/metadata_quorum ADMIN NO_EXCEPTIONS DEPS toolkit/framework client/admin)
highwater_module(cli/kafka/metadata_shell COLD NO_EXCEPTIONS
  DEPS toolkit/formats toolkit/framework common/machines/configs common/machines/metadata common/protocol/records LIBRARIES PkgConfig::RE2)
highwater_module(cli/kafka/producer_perf_test NO_EXCEPTIONS DEPS toolkit/framework cli/record_io)
highwater_module(cli/kafka/reassign_partitions ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries client/admin)
highwater_module(cli/kafka/share_groups ADMIN NO_EXCEPTIONS DEPS toolkit/framework cli/kafka/consumer_groups toolkit/queries client/admin)
highwater_module(cli/kafka/streams_groups ADMIN NO_EXCEPTIONS DEPS toolkit/framework cli/kafka/consumer_groups toolkit/queries client/admin)
highwater_module(cli/kafka/streams_application_reset ADMIN NO_EXCEPTIONS
  DEPS toolkit/framework cli/kafka/consumer_groups cli/kafka/streams_groups toolkit/queries)
highwater_module(cli/kafka/topics ADMIN NO_EXCEPTIONS
  DEPS toolkit/framework toolkit/queries client/admin common/machines/configs common/protocol/api)
highwater_module(cli/kafka/transactions ADMIN NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries client/admin)
highwater_module(cli/kafka/verifiable_consumer COLD NO_EXCEPTIONS DEPS toolkit/framework cli/record_io)
highwater_module(cli/kafka/verifiable_producer COLD NO_EXCEPTIONS DEPS toolkit/framework cli/record_io)
highwater_module(cli/kafka/verifiable_share_consumer COLD NO_EXCEPTIONS DEPS toolkit/framework toolkit/queries cli/record_io client/share)
highwater_module(cli/commands NO_EXCEPTIONS
  DEPS toolkit/command toolkit/formats toolkit/framework cli/kafka/acls cli/kafka/consumer_groups cli/kafka/topics toolkit/queries cli/record_io toolkit/usage toolkit/usage/map
    client/admin client/cluster client/consumer client/health client/lag client/producer client/rights common/foundation/crypto common/foundation/json
    common/http common/http/client common/io common/io/linux common/machines/configs common/program/launcher common/protocol/api
    common/protocol/records toolkit/service_client
  ADMIN_FILES acl acl_changes blocked_readers captured_topic group group_reset profile tool_address topic topic_use user_overview)
highwater_module(cli/balance ADMIN NO_EXCEPTIONS DEPS toolkit/command toolkit/framework client/admin client/balance common/machines/balance
  common/protocol/api)
highwater_module(cli/grow ADMIN NO_EXCEPTIONS
  DEPS cli/balance toolkit/command toolkit/framework cli/kafka/metadata_quorum client/admin client/balance common/machines/balance
    common/machines/metadata common/protocol/api)
highwater_module(cli/spare ADMIN NO_EXCEPTIONS DEPS toolkit/command toolkit/framework client/admin client/health client/lag)
highwater_module(cli/dispatch)
highwater_module(cli/status ADMIN NO_EXCEPTIONS
  DEPS toolkit/activity cli/commands toolkit/command toolkit/framework toolkit/usage client/admin client/health common/io)
highwater_module(cli/top ADMIN NO_EXCEPTIONS
  DEPS client/lag toolkit/activity toolkit/command toolkit/framework common/foundation/json common/protocol/activity)
highwater_module(cli/debug ADMIN NO_EXCEPTIONS
  DEPS toolkit/activity toolkit/command toolkit/framework client/admin client/health common/foundation/compress common/foundation/json
    common/machines/configs common/program/daemon
  LIBRARIES PkgConfig::RE2)
highwater_module(cli/tiered ADMIN NO_EXCEPTIONS
  DEPS common/io broker/engine/log/storage broker/recovery/bucket broker/engine/remote/storage broker/machines/controller broker/machines/log
    broker/machines/restore broker/machines/tiering broker/recovery/integrity
    broker/node/config broker/node/process toolkit/command toolkit/comparison toolkit/framework toolkit/queries client/admin common/foundation/crypto
    broker/machines/recovery common/link common/machines/configs common/protocol/api common/protocol/messages common/protocol/records
  COLD_FILES abort_checker apache_lookup found_segments recorded_segments verify)
highwater_module(cli/restore COLD NO_EXCEPTIONS
  DEPS broker/engine/log/storage broker/engine/quorum/metadata_log broker/machines/coordination broker/machines/log broker/machines/restore
    broker/engine/remote/storage broker/recovery/bucket broker/recovery/integrity
    broker/recovery/backup broker/node/config broker/node/process cli/commands toolkit/command toolkit/framework toolkit/queries cli/tiered client/admin
    common/io common/io/linux common/foundation/crypto common/machines/configs common/machines/metadata common/protocol/api common/protocol/messages
    common/protocol/records
  TEST_DEPS common/io/sim)
highwater_module(cli/verify NO_EXCEPTIONS
  DEPS toolkit/comparison toolkit/command toolkit/framework cli/kafka/topics toolkit/queries common/link common/protocol/messages
    common/protocol/records)
highwater_module(cli/dispatch/all ADMIN NO_EXCEPTIONS
  DEPS cli/balance cli/commands cli/dispatch cli/grow cli/kafka/acls cli/kafka/broker_api_versions cli/kafka/client_metrics cli/kafka/cluster
    cli/kafka/configs cli/kafka/console_consumer cli/kafka/console_producer cli/kafka/console_share_consumer cli/kafka/consumer_groups
    cli/kafka/consumer_perf_test cli/kafka/delegation_tokens cli/kafka/delete_records cli/kafka/dump_log cli/kafka/e2e_latency
    cli/kafka/features cli/kafka/get_offsets cli/kafka/groups cli/kafka/leader_election cli/kafka/log_dirs cli/kafka/metadata_quorum
    cli/kafka/metadata_shell cli/kafka/producer_perf_test cli/kafka/reassign_partitions cli/kafka/share_groups
    cli/kafka/streams_application_reset cli/kafka/streams_groups cli/kafka/topics cli/kafka/transactions cli/kafka/verifiable_consumer
    cli/kafka/verifiable_producer cli/kafka/verifiable_share_consumer cli/restore cli/spare cli/status cli/tiered cli/verify
    cli/debug cli/top common/program/launcher)
highwater_module(cli/dispatch/none COLD NO_EXCEPTIONS DEPS cli/dispatch)
highwater_module(cli/main ADMIN
  DEPS broker/node broker/recovery/backup broker/recovery/offline
    broker/node/format broker/node/init broker/node/process broker/node/scripts cli/dispatch
    common/machines/configs common/program/daemon common/program/launcher)
highwater_module(cli/schema_records
  DEPS cli/commands toolkit/framework cli/kafka/console_consumer cli/kafka/console_producer toolkit/service_client common/foundation/json
    common/http common/protocol/records serde/avro serde/protobuf serde/registry toolkit/records)

file(GLOB kafka_tools RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/kafka kafka/*)
highwater_subcommand(command produce cli/schema_records)
highwater_subcommand(command consume cli/schema_records)
foreach(format avro json-schema protobuf)
  foreach(tool ${format}-console-consumer ${format}-console-producer)
    highwater_subcommand(command ${tool} cli/schema_records)
    list(APPEND kafka_tools ${tool})
  endforeach()
endforeach()

# `make run` starts highwater_run, which has no tools. Its highwater-services is a script that builds the real one first.
foreach(program highwater highwater_run)
  add_executable(${program} ${CMAKE_SOURCE_DIR}/build_support/cmake/empty.cc)
  target_link_libraries(${program} PRIVATE $<LINK_LIBRARY:WHOLE_ARCHIVE,cli_main>)
  # glibc returns large blocks to the kernel after each request, and fetching them again costs more than a whole fetch of 1 MiB.
  # The sanitizers have their own allocator.
  if(NOT HIGHWATER_SANITIZE)
    target_link_libraries(${program} PRIVATE PkgConfig::JEMALLOC)
  endif()
endforeach()
target_link_libraries(highwater PRIVATE cli_dispatch_all)
target_link_libraries(highwater_run PRIVATE cli_dispatch_none)
set_target_properties(highwater highwater_run cli_dispatch_none PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
set_target_properties(highwater_run PROPERTIES OUTPUT_NAME highwater RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/run)
add_custom_command(TARGET highwater_run POST_BUILD COMMAND ln -sf
  ${CMAKE_SOURCE_DIR}/build_support/build_and_run_services.py $<TARGET_FILE_DIR:highwater_run>/highwater-services)

# Under the name of one of Apache's or Confluent's scripts, the program acts as that script.
set(scripts ${kafka_tools} run-class server-start server-stop storage)
list(TRANSFORM scripts PREPEND kafka-)
list(TRANSFORM scripts REPLACE _ -)
list(APPEND scripts connect-distributed connect-standalone connect-internal-topics connect-mirror-maker)
list(TRANSFORM scripts APPEND .sh OUTPUT_VARIABLE with_suffix)
foreach(script ${scripts} ${with_suffix} schema-registry-start kafka-rest-start ksql-server-start ksql)
  add_custom_command(TARGET highwater POST_BUILD COMMAND ln -sf highwater $<TARGET_FILE_DIR:highwater>/${script})
endforeach()
