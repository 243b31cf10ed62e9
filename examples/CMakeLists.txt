# Programs that use Highwater's client, as any program outside of its tree does:
#   cmake -S examples -B build/examples -DCMAKE_PREFIX_PATH=PREFIX && cmake --build build/examples
cmake_minimum_required(VERSION 3.25)
project(highwater_examples LANGUAGES CXX)

find_package(Highwater REQUIRED)

foreach(example produce consume work transfer administer)
  add_executable(${example} ${example}.cc)
  target_link_libraries(${example} PRIVATE Highwater::client)
endforeach()

if(TARGET Highwater::streams)
  add_executable(word_count word_count.cc)
  target_link_libraries(word_count PRIVATE Highwater::streams)
endif()

if(TARGET Highwater::serde)
  add_executable(serialize serialize.cc)
  target_link_libraries(serialize PRIVATE Highwater::serde)
endif()
