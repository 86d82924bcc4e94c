# A step of each release: web and worker change only once it has succeeded.
id: /shop/migrate
after: [db]
before: [web, worker]
run:
  cmd: exec bin/rails db:migrate
  cpus: 0.5
  mem: 192
  networks: [{mode: container, name: shop}]
  docker: {build: ../shop-image}
  env:
    DATABASE_URL: postgresql://shop@db.shop.dcos/shop
    PGPASSWORD: {secret: db}
    SECRET_KEY_BASE: {secret: key}
  secrets:
    db: {source: /shop/db-password}
    key: {source: /shop/key-base}
