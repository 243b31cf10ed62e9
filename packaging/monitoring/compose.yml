# Three nodes with Prometheus (localhost:9090) and Grafana (localhost:3000), for local use. Clients connect to localhost:9092.
name: highwater

x-node: &node
  image: highwater
  pull_policy: never
  stop_grace_period: 1m

x-settings: &settings
  CLUSTER_ID: aGlnaHdhdGVyLWxvY2FsMQ
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@node-1:9093,2@node-2:9093,3@node-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_LOG_DIRS: /var/lib/highwater/data
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_HIGHWATER_HTTP_LISTENERS: http://0.0.0.0:9404

services:
  node-1:
    <<: *node
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["node-1:/var/lib/highwater"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://node-1:19092
  node-2:
    <<: *node
    ports: ["127.0.0.1:9094:9092"]
    volumes: ["node-2:/var/lib/highwater"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9094,INTERNAL://node-2:19092
  node-3:
    <<: *node
    ports: ["127.0.0.1:9095:9092"]
    volumes: ["node-3:/var/lib/highwater"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9095,INTERNAL://node-3:19092
  prometheus:
    image: prom/prometheus:v2.53.4
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./alerts.yml:/etc/prometheus/alerts.yml:ro
  grafana:
    image: grafana/grafana:11.6.0
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      # Grafana's administrator has a public default password.
      GF_AUTH_BASIC_ENABLED: "false"
      GF_AUTH_DISABLE_LOGIN: "true"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/cluster.json
    volumes:
      - ./grafana-datasource.yml:/etc/grafana/provisioning/datasources/highwater.yml:ro
      - ./grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/highwater.yml:ro
      - ./dashboards:/etc/grafana/dashboards:ro

volumes:
  node-1:
  node-2:
  node-3:
