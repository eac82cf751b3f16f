# Kafka, Winnow and Prometheus on one machine, to try views (see docs/operating/deploy.md):
#   docker compose -f config/deploy/compose.yaml up --build --wait
# Nothing here asks for a key or a password, so every port is published on loopback only.
name: winnow

services:
  kafka:
    image: apache/kafka:4.4.0
    environment:
      KAFKA_NODE_ID: '1'
      KAFKA_PROCESS_ROLES: broker,controller
      # Programs on the host use HOST, and other containers use INNER.
      KAFKA_LISTENERS: HOST://0.0.0.0:9092,INNER://0.0.0.0:9093,CONTROLLER://127.0.0.1:9094
      KAFKA_ADVERTISED_LISTENERS: HOST://127.0.0.1:9092,INNER://kafka:9093
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INNER:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INNER
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@127.0.0.1:9094
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1'
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: '1'
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: '1'
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: 'true'
      KAFKA_LOG_DIRS: /var/lib/kafka/data
    ports: ['127.0.0.1:9092:9092']
    volumes: ['kafka:/var/lib/kafka/data']
    healthcheck:
      test: [CMD, /opt/kafka/bin/kafka-topics.sh, --bootstrap-server, 'kafka:9093', --list]
      interval: 15s
      timeout: 15s
      start_period: 60s

  winnow:
    build:
      context: ../..
      dockerfile: config/deploy/Dockerfile
    depends_on:
      kafka: { condition: service_healthy }
    environment:
      WINNOW_AUTH_ALLOW_ANONYMOUS: 'true'
      WINNOW_CATALOG_FILE: /var/lib/winnow/catalog.db
      WINNOW_KAFKA_BROKER: kafka:9093
      WINNOW_KAFKA_LISTEN: 0.0.0.0:9192
      WINNOW_KAFKA_ALLOW_ANONYMOUS: 'true'
      # Consumers run on the host. For consumers in other containers, make this "winnow".
      WINNOW_KAFKA_ADVERTISED_HOST: 127.0.0.1
      # The only broker shares the listener's port.
      WINNOW_KAFKA_PORTS: 1=9192
      WINNOW_POOL_WORKERS: '2'
    # Winnow divides this limit among its buffers and caches.
    mem_limit: 1g
    ports: ['127.0.0.1:7373:7373', '127.0.0.1:9192:9192']
    volumes: ['winnow:/var/lib/winnow']
    read_only: true
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    # The service takes up to 10 s to stop.
    stop_grace_period: 15s

  prometheus:
    image: prom/prometheus:v3.5.0
    ports: ['127.0.0.1:9090:9090']
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ./alerts.yaml:/etc/prometheus/alerts.yaml:ro
      - prometheus:/prometheus

volumes:
  kafka:
  winnow:
  prometheus:
