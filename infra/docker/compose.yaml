# Three data nodes, a gateway, the admin app, Prometheus and Grafana on one machine:
#
#   export HOLDFAST_ROOT_KEY=$(openssl rand -hex 32) HOLDFAST_WRAPPING_KEY=$(openssl rand -hex 32)
#   docker compose --file infra/docker/compose.yaml up --build --wait
#
# Use the same wrapping key at every start: webhooks and DynamoDB credentials need it.
# This setup is for one machine: it has no TLS and no encryption at rest. For production, see docs/operations/tls.md.
# Its Prometheus has no token, so it gets no names of tenants, keyspaces and queues.
# The API is at http://127.0.0.1:7700, the console at :7800, Grafana at :3000. compose.bullmq.yaml adds BullMQ.
name: holdfast

x-process: &process
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  stop_grace_period: 30s

# Without `image`: Compose builds the three nodes at once, and their exports would collide under one name.
x-data-node: &data-node
  <<: *process
  build: { context: ../.., dockerfile: infra/docker/Dockerfile, target: data-node }

x-access: &access
  HOLDFAST_NODE_TOKEN: ${HOLDFAST_ROOT_KEY:?export HOLDFAST_ROOT_KEY=$$(openssl rand -hex 32)}
  HOLDFAST_ALLOW_INSECURE: plain-http,plain-tcp,unencrypted-disk,unencrypted-backups,open-metrics

x-cluster: &cluster
  <<: *access
  HOLDFAST_CLUSTER_ID: c0c0a0c0c0a0c0c0a0c0c0a0c0c0a0c0
  HOLDFAST_MEMBERS: 1=node-1:7711,2=node-2:7711,3=node-3:7711

x-app: &app
  <<: *access
  HOLDFAST_ROOT_KEY: ${HOLDFAST_ROOT_KEY:?export HOLDFAST_ROOT_KEY=$$(openssl rand -hex 32)}
  HOLDFAST_SEEDS: node-1:7711,node-2:7711,node-3:7711

services:
  node-1:
    <<: *data-node
    environment: { <<: *cluster, HOLDFAST_NODE_ID: 1 }
    volumes: ['node-1:/var/lib/holdfast']
  node-2:
    <<: *data-node
    environment: { <<: *cluster, HOLDFAST_NODE_ID: 2 }
    volumes: ['node-2:/var/lib/holdfast']
  node-3:
    <<: *data-node
    environment: { <<: *cluster, HOLDFAST_NODE_ID: 3 }
    volumes: ['node-3:/var/lib/holdfast']
  gateway:
    <<: *process
    image: holdfast/gateway
    build: { context: ../.., dockerfile: infra/docker/Dockerfile, target: gateway }
    environment:
      <<: *app
      HOLDFAST_WRAPPING_KEY: ${HOLDFAST_WRAPPING_KEY:?export HOLDFAST_WRAPPING_KEY=$$(openssl rand -hex 32)}
    ports: ['127.0.0.1:7700:7700']
  admin:
    <<: *process
    image: holdfast/admin
    build: { context: ../.., dockerfile: infra/docker/Dockerfile, target: admin }
    environment:
      <<: *app
      HOLDFAST_GATEWAYS: http://gateway:7700
    ports: ['127.0.0.1:7800:7800']
  prometheus:
    image: docker.io/prom/prometheus:v3.16.0
    restart: unless-stopped
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/rules.yaml:/etc/prometheus/rules.yaml:ro
      - prometheus:/prometheus
    ports: ['127.0.0.1:9090:9090']
  grafana:
    image: docker.io/grafana/grafana:13.2.0
    restart: unless-stopped
    environment: { GF_AUTH_ANONYMOUS_ENABLED: 'true', GF_AUTH_ANONYMOUS_ORG_ROLE: Admin }
    volumes:
      - ./grafana/datasource.yaml:/etc/grafana/provisioning/datasources/holdfast.yaml:ro
      - ./grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/holdfast.yaml:ro
      - ../grafana/dashboards:/var/lib/grafana/dashboards:ro
    ports: ['127.0.0.1:3000:3000']

volumes: { node-1: {}, node-2: {}, node-3: {}, prometheus: {} }
