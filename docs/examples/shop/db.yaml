id: /shop/db
cpus: 0.25
mem: 256
resourceLimits: {cpus: unlimited}
networks: [{mode: container, name: shop}]
container:
  docker: {image: "postgres:15"}
  portMappings: [{containerPort: 5432, name: sql}]
  volumes:
    - {containerPath: data, mode: RW, persistent: {size: 1024}}
    - {containerPath: /var/lib/postgresql/data, mode: RW, hostPath: data}
env:
  POSTGRES_USER: shop
  POSTGRES_PASSWORD: {secret: db}
secrets:
  db: {source: /shop/db-password}
healthChecks:
  - {protocol: TCP, intervalSeconds: 2}
taskKillGracePeriodSeconds: 60
