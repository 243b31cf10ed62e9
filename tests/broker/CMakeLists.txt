highwater_test_program(maintenance_applications SOURCES maintenance/programs/highwater.cc DEPS client/library)
highwater_blackboxes(NEEDS operations:highwater-services routine_maintenance:maintenance_applications sasl:login_api)

highwater_test(hostile LABELS blackbox NEEDS highwater COMMAND python3 -B -m tests.broker.hostile.hostile_test $<TARGET_FILE:highwater>)
highwater_test(hostile_flood LABELS blackbox NEEDS highwater flood
  COMMAND python3 -B -m tests.broker.hostile.flood_test $<TARGET_FILE:highwater> $<TARGET_FILE:flood> --seconds 8)
highwater_test(hostile_long_requests LABELS blackbox NEEDS highwater
  COMMAND python3 -B -m tests.broker.hostile.long_requests_test $<TARGET_FILE:highwater>)
highwater_test(differential_comparison LABELS guard COMMAND python3 -B -m tests.broker.differential.normal_test)
