highwater_room(services/topic_log DEPS client/library machines/supervisor)
