# Two processes that stand by for each other on one Postgres. See docs/operate/one-postgres.md.
#
#   latchkey init --env > .env      # once, in this folder
#   docker compose up -d

x-latchkey: &latchkey
  image: ${IMAGE:-localhost/latchkey:2.0.0}
  command: [latchkey, node]
  environment:
    LATCHKEY_STANDBY: 'true'
    LATCHKEY_DATABASE_URL: ${LATCHKEY_DATABASE_URL:-postgres://latchkey:INSECURE-trial-password@db/latchkey}
    LATCHKEY_BOOTSTRAP_TOKEN: ${LATCHKEY_BOOTSTRAP_TOKEN:?run latchkey init --env > .env}
    LATCHKEY_ENCRYPTION_KEYS: ${LATCHKEY_ENCRYPTION_KEYS:?run latchkey init --env > .env}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']

services:
  latchkey-a:
    <<: *latchkey
    ports: ['127.0.0.1:${PORT_A:-7301}:7301']
  latchkey-b:
    <<: *latchkey
    ports: ['127.0.0.1:${PORT_B:-7302}:7301']

  # For a trial. To use your own Postgres, add LATCHKEY_DATABASE_URL to .env, and delete the rest of this file.
  db:
    image: postgres:17-bookworm
    environment:
      POSTGRES_USER: latchkey
      POSTGRES_PASSWORD: INSECURE-trial-password
    restart: unless-stopped
    volumes: ['db:/var/lib/postgresql/data']

volumes:
  db:
