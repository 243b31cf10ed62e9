highwater_connector(http DEPS services/connectors/web foundation/regex)
