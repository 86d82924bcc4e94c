# Without `instances`, applying this file keeps the number that `dcos scale` has set.
id: /shop/web
dependencies: [db]
cmd: exec puma --port 3000
cpus: 0.1
mem: 192
resourceLimits: {cpus: unlimited}
constraints: [[hostname, GROUP_BY]]
networks: [{mode: container, name: shop}]
container:
  docker: {build: ../shop-image}
  portMappings: [{containerPort: 3000, name: http}]
env:
  DATABASE_URL: postgresql://shop@db.shop.dcos/shop
  PGPASSWORD: {secret: db}
  SECRET_KEY_BASE: {secret: key}
secrets:
  db: {source: /shop/db-password}
  key: {source: /shop/key-base}
healthChecks:
  - {protocol: HTTP, path: /up, intervalSeconds: 2}
routes:
  - host: shop.localhost
