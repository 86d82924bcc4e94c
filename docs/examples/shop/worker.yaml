id: /shop/worker
dependencies: [db]
cmd: exec bin/rails shop:ship
cpus: 0.1
mem: 192
resourceLimits: {cpus: unlimited}
networks: [{mode: container, name: shop}]
container:
  docker: {build: ../shop-image}
env:
  DATABASE_URL: postgresql://shop@db.shop.dcos/shop
  PGPASSWORD: {secret: db}
  SECRET_KEY_BASE: {secret: key}
secrets:
  db: {source: /shop/db-password}
  key: {source: /shop/key-base}
