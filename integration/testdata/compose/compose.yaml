# A shop whose web server puts orders into a queue, from which a worker takes them.
services:
  web:
    image: redis:${REDIS_TAG}
    entrypoint: [httpd, -f]
    command: -p 8000 -h /site
    ports: ["80:8000"]
    volumes: ["./site:/site:ro"]
    secrets: [password]
    stop_grace_period: 0s
    depends_on:
      Order_Queue: {condition: service_healthy}
      seed: {condition: service_completed_successfully}
  worker:
    image: redis:${REDIS_TAG}
    command:
      - sh
      - -c
      - |
        export REDISCLI_AUTH=$$(cat /run/secrets/password)
        while :; do redis-cli -h redis brpoplpush orders done 0 || sleep 1; done
    secrets: [password]
    stop_grace_period: 0s
    deploy:
      replicas: 2
      placement: {max_replicas_per_node: 1}
    depends_on: [Order_Queue]
  seed:
    image: redis:${REDIS_TAG}
    command: sh -c 'REDISCLI_AUTH=$$(cat /run/secrets/password) redis-cli -e -h redis lpush done seed'
    secrets: [password]
    depends_on:
      Order_Queue: {condition: service_healthy}
  Order_Queue:
    image: redis:${REDIS_TAG}
    container_name: redis
    command: sh -c 'exec redis-server --appendonly yes --requirepass "$$(cat /run/secrets/password)"'
    volumes: [queue:/data]
    secrets: [password]
    healthcheck: {test: [CMD, redis-cli, ping], interval: 1s, start_interval: 200ms}
volumes:
  queue:
secrets:
  password: {environment: REDIS_PASSWORD}
