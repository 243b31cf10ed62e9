pkg_check_modules(ABSL_TIME REQUIRED IMPORTED_TARGET absl_time)
highwater_room(object_store DEPS http/client io/linux io/linux/identity LIBRARIES PkgConfig::ABSL_TIME)
