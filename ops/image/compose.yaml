# A cluster of three nodes on one machine, for programs on it and in its containers. In a checkout:
#   docker build -f ops/image/Dockerfile -t chronik .
#   docker compose -f ops/image/compose.yaml up -d --wait
#   docker compose -f ops/image/compose.yaml exec node-1 chronik cluster status
# Clients on this machine connect to 127.0.0.1:19092, 29092 and 39092; those in containers that join the network chronik_default,
# to node-1:9092, node-2:9092 and node-3:9092. The console is at http://localhost:6092.
# Nobody is asked who he is, so the ports are open to this machine alone.

name: chronik

x-node: &node
  image: chronik
  # An image of that name elsewhere would be somebody else's.
  pull_policy: never
  restart: unless-stopped
  read_only: true
  depends_on: { secret: { condition: service_completed_successfully } }
  # More than chronik.stop.wait.ms: a node that is stopped alone stays until the others can do without it.
  stop_grace_period: 40s
  healthcheck:
    test: [CMD, node, -e, 'fetch("http://127.0.0.1:6092/readyz").then(({ ok }) => process.exit(ok ? 0 : 1))']
    start_period: 60s
    start_interval: 1s

x-settings: &settings
  CHRONIK_PEERS: 1@node-1:9192,2@node-2:9192,3@node-3:9192
  CHRONIK_CLUSTER_SECRET_FILE: /run/chronik/cluster-secret
  CHRONIK_KAFKA: INSIDE://:9092,OUTSIDE://:9094
  CHRONIK_HTTP_API: all
  CHRONIK_STOP_WAIT_MS: 30000

services:
  # Creates the cluster secret once. It is flushed, because the nodes can't restart after a power cut that has emptied it.
  secret:
    image: chronik
    pull_policy: never
    network_mode: none
    entrypoint:
      - node
      - -e
      - |
        const [file, draft] = ['cluster-secret', 'cluster-secret.new']
        if (!fs.statSync(file, { throwIfNoEntry: false })?.size) {
          fs.rmSync(draft, { force: true })
          fs.writeFileSync(draft, crypto.randomBytes(32).toString('base64'), { mode: 0o400, flush: true })
          fs.renameSync(draft, file)
        }
        fs.fsyncSync(fs.openSync('.'))
    volumes: [secret:/var/lib/chronik]

  node-1:
    <<: *node
    environment:
      <<: *settings
      CHRONIK_NODE_ID: 1
      CHRONIK_ADVERTISED_KAFKA: INSIDE://node-1:9092,OUTSIDE://127.0.0.1:19092
    ports: [127.0.0.1:19092:9094, 127.0.0.1:6092:6092]
    volumes: [data-1:/var/lib/chronik, secret:/run/chronik:ro]

  node-2:
    <<: *node
    environment:
      <<: *settings
      CHRONIK_NODE_ID: 2
      CHRONIK_ADVERTISED_KAFKA: INSIDE://node-2:9092,OUTSIDE://127.0.0.1:29092
    ports: [127.0.0.1:29092:9094]
    volumes: [data-2:/var/lib/chronik, secret:/run/chronik:ro]

  node-3:
    <<: *node
    environment:
      <<: *settings
      CHRONIK_NODE_ID: 3
      CHRONIK_ADVERTISED_KAFKA: INSIDE://node-3:9092,OUTSIDE://127.0.0.1:39092
    ports: [127.0.0.1:39092:9094]
    volumes: [data-3:/var/lib/chronik, secret:/run/chronik:ro]

volumes:
  secret:
  data-1:
  data-2:
  data-3:
