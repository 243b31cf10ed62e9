highwater_room(services/connectors/capture DEPS services/connect/api client/library foundation/crypto foundation/regex)
