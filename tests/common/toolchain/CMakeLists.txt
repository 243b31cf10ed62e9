# What the compiler must be right about before anything of ours is.
add_executable(toolchain_test coroutine_shapes_test.cc)
target_link_libraries(toolchain_test PRIVATE io doctest_main)
add_test(NAME toolchain COMMAND toolchain_test)
set_tests_properties(toolchain PROPERTIES LABELS unit TIMEOUT 60)
