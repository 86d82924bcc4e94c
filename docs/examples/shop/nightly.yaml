id: /shop/nightly
schedules:
  - {cron: "30 2 * * *", timezone: Europe/Berlin, concurrencyPolicy: FORBID}
run:
  cmd: exec bin/rails shop:report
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
