# The deterministic simulator: the real server on io/sim, with clients, faults and checkers. It sees all but io/linux.
# What is checked by itself, without a server, is a library of its own.
set(highwater_component broker)
set(sim_checked checkers/atomic.cc checkers/group_history.cc checkers/history.cc checkers/placement.cc checkers/registers.cc checkers/rising.cc
  checkers/share_history.cc checkers/sound_copy.cc checkers/table_history.cc world/scenario.cc)
file(GLOB_RECURSE sim_sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *.cc)
set(sim_tests ${sim_sources})
list(FILTER sim_tests INCLUDE REGEX "_test\\.cc$")
list(REMOVE_ITEM sim_tests world/long_links_test.cc world/run_test.cc)
list(FILTER sim_sources EXCLUDE REGEX "(_test|runner/main)\\.cc$")
list(REMOVE_ITEM sim_sources ${sim_checked})

add_library(sim_checked STATIC ${sim_checked})
target_include_directories(sim_checked PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(sim_checked PUBLIC client)
add_library(sim_world STATIC ${sim_sources})
target_link_libraries(sim_world PUBLIC sim_checked broker_node broker_node_config client client_balance common_io_sim)
foreach(target sim_checked sim_world)
  highwater_optimize(${target} COLD NO_EXCEPTIONS)
endforeach()

highwater_test_program(sim_test SOURCES ${sim_tests} DEPS sim_checked doctest_main)
highwater_test(sim_checkers LABELS unit NEEDS sim_test COMMAND sim_test)

add_executable(highwater_sim runner/main.cc)
target_link_libraries(highwater_sim PRIVATE sim_world)
# One seed of each scenario of the gate, small enough for sanitizers, each run twice.
file(GLOB sim_gate CONFIGURE_DEPENDS gate/*.scn)
list(LENGTH sim_gate sim_gate_seeds)
highwater_test(sim_seeds LABELS sim TIMEOUT 1800 NEEDS highwater_sim
  COMMAND highwater_sim --scenarios ${CMAKE_CURRENT_SOURCE_DIR}/gate --seeds ${sim_gate_seeds} --jobs 2 --twice)
highwater_test(sim_dead_letters LABELS sim TIMEOUT 1800 NEEDS highwater_sim
  COMMAND highwater_sim --scenarios ${CMAKE_CURRENT_SOURCE_DIR}/gate --scenario dead_letters --seeds 3 --jobs 2)
highwater_test_program(sim_world_test SOURCES world/long_links_test.cc world/run_test.cc DEPS sim_world doctest_main)
highwater_test(sim_world LABELS sim TIMEOUT 1800 NEEDS sim_world_test COMMAND sim_world_test)
