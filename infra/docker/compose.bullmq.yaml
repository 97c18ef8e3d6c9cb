# Distributes background jobs through BullMQ on Valkey. Add this file to the command of compose.yaml:
#
#   docker compose --file infra/docker/compose.yaml --file infra/docker/compose.bullmq.yaml up --build --wait
#
# The records of jobs stay in Holdfast, so Valkey saves nothing. Only the other services can reach it.
services:
  admin:
    environment:
      HOLDFAST_QUEUE_URL: redis://valkey:6379
    depends_on:
      valkey: { condition: service_healthy }
  valkey:
    image: docker.io/valkey/valkey:8.1.3
    command: [valkey-server, --save, '', --protected-mode, 'no']
    user: valkey
    restart: unless-stopped
    read_only: true
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']
    healthcheck: { test: [CMD, valkey-cli, ping], interval: 2s }
