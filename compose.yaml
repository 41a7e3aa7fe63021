# One worker of each service, with PostgreSQL, a summary provider and the console, for somebody who develops on this machine:
#
#   make image && PASSWORD=$(openssl rand -hex 16) docker compose up
#
# One worker has no peer. When it crashes, Compose starts it again, and it goes on with its own work once its lease has
# expired. When it is only paused (docker pause), nobody takes over: its work waits until it wakes up, is refused, ends
# and is started again. make up runs two of each.
x-worker: &worker
  restart: unless-stopped
  read_only: true
  stop_grace_period: 40s
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  volumes: ["socket:/var/run/postgresql"]
  depends_on:
    migrate: {condition: service_completed_successfully}
  healthcheck:
    test: [CMD, /service, --ready]
    interval: 2s
    timeout: 5s
    retries: 3

services:
  postgres:
    image: ${POSTGRES_IMAGE:-postgres:15-bookworm@sha256:539ceaaae49b3a7c8a04467cf00cc6788d8e3f1675df41860d86eebc4c40524f}
    restart: unless-stopped
    stop_signal: SIGINT # ends sessions; on SIGTERM the server would wait for them
    environment:
      POSTGRES_PASSWORD: ${PASSWORD:?set PASSWORD to 16 or more letters and digits, in the environment or in .env}
      POSTGRES_INITDB_ARGS: --auth-host=scram-sha-256 --auth-local=scram-sha-256
    ports: ["127.0.0.1:${POSTGRES_PORT:-15432}:5432"]
    volumes: ["data:/var/lib/postgresql/data", "socket:/var/run/postgresql"]
    healthcheck: # over TCP: while it makes its database it answers at the socket already
      test: [CMD, pg_isready, --host=127.0.0.1, --username=postgres]
      interval: 1s
      timeout: 5s
      retries: 60

  migrate:
    image: kesita/kesita:${TAG:-dev}
    command: [migrate, --service, all]
    read_only: true
    network_mode: none
    environment:
      ADMIN_DATABASE_URL: postgres://postgres:${PASSWORD}@/postgres?host=/var/run/postgresql
      PRODUCT_OPERATOR_DATABASE_URL: postgres://product_owner:${PASSWORD}@/product?host=/var/run/postgresql
      PRODUCT_WORKER_PASSWORD: ${PASSWORD}
      PRODUCT_API_PASSWORD: ${PASSWORD}
      PRODUCT_READER_PASSWORD: ${PASSWORD}
      CORPUS_OPERATOR_DATABASE_URL: postgres://corpus_owner:${PASSWORD}@/corpus?host=/var/run/postgresql
      CORPUS_WORKER_PASSWORD: ${PASSWORD}
      CORPUS_API_PASSWORD: ${PASSWORD}
      CORPUS_READER_PASSWORD: ${PASSWORD}
    volumes: ["socket:/var/run/postgresql"]
    depends_on:
      postgres: {condition: service_healthy}

  provider:
    image: kesita/provider:${TAG:-dev}
    command: [--address, ":8080"]
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      test: [CMD, /service, --address, ":8080", --ready]
      interval: 2s
      timeout: 5s
      retries: 3

  product:
    <<: *worker
    image: kesita/product:${TAG:-dev}
    environment:
      DATABASE_URL: postgres://product_worker@/product?host=/var/run/postgresql
      PGPASSWORD: ${PASSWORD}
      TIMING: ${TIMING:-production}
      PROVIDER_URL: http://provider:8080
    ports: ["127.0.0.1:${PRODUCT_PORT:-18081}:8080"]

  corpus:
    <<: *worker
    image: kesita/corpus:${TAG:-dev}
    environment:
      DATABASE_URL: postgres://corpus_worker@/corpus?host=/var/run/postgresql
      PGPASSWORD: ${PASSWORD}
      TIMING: ${TIMING:-production}
      BLOB_URL: /documents
      WEB_HOSTS: ${WEB_HOSTS:-}
    ports: ["127.0.0.1:${CORPUS_PORT:-18082}:8080"]
    volumes:
      - socket:/var/run/postgresql
      - ${DOCUMENTS:-./test/scenario/texts}:/documents:ro

  # http://127.0.0.1:18470, with any user name and PASSWORD. It reads as the reader; the other logins are for
  # docker compose exec console kesita doctor
  console:
    <<: *worker
    image: kesita/kesita:${TAG:-dev}
    command: [console, --address, ":8080"]
    environment:
      CONSOLE_TOKEN: ${PASSWORD}
      PGPASSWORD: ${PASSWORD}
      PRODUCT_DATABASE_URL: postgres://product_reader@/product?host=/var/run/postgresql
      PRODUCT_API_DATABASE_URL: postgres://product_api@/product?host=/var/run/postgresql
      PRODUCT_WORKER_DATABASE_URL: postgres://product_worker@/product?host=/var/run/postgresql
      PRODUCT_OPERATOR_DATABASE_URL: postgres://product_owner@/product?host=/var/run/postgresql
      CORPUS_DATABASE_URL: postgres://corpus_reader@/corpus?host=/var/run/postgresql
      CORPUS_API_DATABASE_URL: postgres://corpus_api@/corpus?host=/var/run/postgresql
      CORPUS_WORKER_DATABASE_URL: postgres://corpus_worker@/corpus?host=/var/run/postgresql
      CORPUS_OPERATOR_DATABASE_URL: postgres://corpus_owner@/corpus?host=/var/run/postgresql
    ports: ["127.0.0.1:${CONSOLE_PORT:-18470}:8080"]
    healthcheck:
      test: [CMD, /service, console, --address, ":8080", --ready]
      interval: 5s
      timeout: 10s
      retries: 3

volumes:
  data:
  socket:
