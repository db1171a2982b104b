# Three nodes, three Postgres servers. `docker compose up` builds and starts them; the data survives `down` and `up` in named volumes
# (`down -v` deletes it). See docs/operate/compose.md.
#
#   Dashboard: http://127.0.0.1:7301/ui
#   `docker compose --profile example up` adds two replicas of examples/nest-orders, on ports 3001 and 3002.
#
#   !!! THE SECRETS BELOW ARE FOR A DEVELOPER'S MACHINE ONLY. !!!
#   Anything else: set LATCHKEY_PEER_SECRET and LATCHKEY_DATABASE_PASSWORD in the environment or in a file `.env` (not committed), before
#   the first start: Postgres takes its password when its volume is new. Letters and digits only, as of `openssl rand -hex 24`.
#   Clients can reach the nodes from this machine only (127.0.0.1); peers and databases not even from there.

x-node: &node
  build:
    context: .
    network: ${BUILD_NETWORK:-default}
  restart: unless-stopped
  # A node removed from the cluster (exit code 5) idles as "unhealthy" instead of restarting for ever.
  command:
    - sh
    - tools/idle-if-removed.sh
    - sh
    - -c
    # An image that was built from an older release lacks the script.
    - '[ ! -f tools/with-runtime-settings.sh ] || tuned="sh tools/with-runtime-settings.sh"; exec $$tuned node --enable-source-maps dist/server/bundle/main.js'
  read_only: true
  tmpfs:
    - /tmp
  cap_drop:
    - ALL
  security_opt:
    - no-new-privileges:true
  # A node that is told to stop hands its leadership over first.
  stop_grace_period: 15s

x-node-settings: &node-settings
  LATCHKEY_CLUSTER_ID: ${LATCHKEY_CLUSTER_ID:-latchkey-compose}
  LATCHKEY_PEERS: n1=http://n1:7401,n2=http://n2:7401,n3=http://n3:7401
  LATCHKEY_CLIENT_HOST: 0.0.0.0
  # The ports are published on 127.0.0.1 only. Set LATCHKEY_BOOTSTRAP_TOKEN before you publish them further.
  LATCHKEY_AUTH: 'off'
  LATCHKEY_BOOTSTRAP_TOKEN: ${LATCHKEY_BOOTSTRAP_TOKEN:-}
  LATCHKEY_CLIENT_PORT: '7301'
  LATCHKEY_PEER_HOST: 0.0.0.0
  LATCHKEY_PEER_PORT: '7401'
  LATCHKEY_STORAGE: postgres
  LATCHKEY_PEER_SECRET: ${LATCHKEY_PEER_SECRET:-INSECURE-development-secret-change-me}
  LATCHKEY_ENCRYPTION_KEYS: ${LATCHKEY_ENCRYPTION_KEYS:-}
  LATCHKEY_LOG_LEVEL: ${LATCHKEY_LOG_LEVEL:-info}
  # For `docker compose exec n1 latchkey …`.
  LATCHKEY_ENDPOINTS: http://n1:7301,http://n2:7301,http://n3:7301

x-database: &database
  image: postgres:17-bookworm
  restart: unless-stopped
  # A new WAL segment filled with zeros first would stall every commit meanwhile. Durability stays as it is: the node refuses less.
  command: ['postgres', '-c', 'wal_init_zero=off', '-c', 'wal_level=minimal', '-c', 'max_wal_senders=0']
  environment:
    POSTGRES_USER: latchkey
    POSTGRES_DB: latchkey
    POSTGRES_PASSWORD: ${LATCHKEY_DATABASE_PASSWORD:-INSECURE-development-password}
    POSTGRES_INITDB_ARGS: --data-checksums
  healthcheck:
    # By TCP: while the image prepares the database, its server listens on a socket file only.
    test: ['CMD', 'pg_isready', '--quiet', '--host=127.0.0.1', '--username=latchkey', '--dbname=latchkey']
    interval: 2s
    timeout: 3s
    retries: 60
  security_opt:
    - no-new-privileges:true
  stop_grace_period: 30s

x-orders: &orders
  profiles: [example]
  build:
    context: .
    dockerfile: examples/nest-orders/Dockerfile
    network: ${BUILD_NETWORK:-default}
  restart: unless-stopped
  # Process 1 would ignore a signal that comes before the application has its handler.
  init: true
  environment:
    LATCHKEY_ENDPOINTS: http://n1:7301,http://n2:7301,http://n3:7301
    DATABASE_URL: postgres://latchkey:${LATCHKEY_DATABASE_PASSWORD:-INSECURE-development-password}@orders-db:5432/latchkey
  networks: [cluster, orders]
  depends_on:
    n1: { condition: service_healthy }
    n2: { condition: service_healthy }
    n3: { condition: service_healthy }
    orders-db: { condition: service_healthy }
  read_only: true
  cap_drop:
    - ALL
  security_opt:
    - no-new-privileges:true
  # Requests have 7 s to finish, and work under a lock then has 20 s.
  stop_grace_period: 30s

services:
  n1:
    <<: *node
    environment:
      <<: *node-settings
      LATCHKEY_NODE_ID: n1
      LATCHKEY_DATABASE_URL: postgres://latchkey:${LATCHKEY_DATABASE_PASSWORD:-INSECURE-development-password}@db1:5432/latchkey
    ports: ['127.0.0.1:${LATCHKEY_N1_PORT:-7301}:7301']
    networks: [cluster, storage1]
    depends_on: { db1: { condition: service_healthy } }
  n2:
    <<: *node
    environment:
      <<: *node-settings
      LATCHKEY_NODE_ID: n2
      LATCHKEY_DATABASE_URL: postgres://latchkey:${LATCHKEY_DATABASE_PASSWORD:-INSECURE-development-password}@db2:5432/latchkey
    ports: ['127.0.0.1:${LATCHKEY_N2_PORT:-7302}:7301']
    networks: [cluster, storage2]
    depends_on: { db2: { condition: service_healthy } }
  n3:
    <<: *node
    environment:
      <<: *node-settings
      LATCHKEY_NODE_ID: n3
      LATCHKEY_DATABASE_URL: postgres://latchkey:${LATCHKEY_DATABASE_PASSWORD:-INSECURE-development-password}@db3:5432/latchkey
    ports: ['127.0.0.1:${LATCHKEY_N3_PORT:-7303}:7301']
    networks: [cluster, storage3]
    depends_on: { db3: { condition: service_healthy } }

  db1:
    <<: *database
    volumes: ['db1:/var/lib/postgresql/data']
    networks: [storage1]
  db2:
    <<: *database
    volumes: ['db2:/var/lib/postgresql/data']
    networks: [storage2]
  db3:
    <<: *database
    volumes: ['db3:/var/lib/postgresql/data']
    networks: [storage3]

  orders1:
    <<: *orders
    ports: ['127.0.0.1:${ORDERS1_PORT:-3001}:3000']
  orders2:
    <<: *orders
    ports: ['127.0.0.1:${ORDERS2_PORT:-3002}:3000']
  orders-db:
    <<: *database
    profiles: [example]
    volumes: ['orders-db:/var/lib/postgresql/data']
    networks: [orders]

volumes:
  db1:
  db2:
  db3:
  orders-db:

networks:
  cluster:
  storage1: { internal: true }
  storage2: { internal: true }
  storage3: { internal: true }
  orders: { internal: true }
