# Each component uses only components that precede it here.
set(components common client broker serde toolkit cli streams service registry rest connect mirror sql console apply)
foreach(component ${components})
  add_subdirectory(${component})
endforeach()
highwater_services_program(highwater-services ${components})
