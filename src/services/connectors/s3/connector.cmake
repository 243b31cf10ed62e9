highwater_connector(s3 DEPS object_store services/connectors/web services/connectors/storage)
