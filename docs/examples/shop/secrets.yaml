# The cluster makes these values once. They never stand in a file.
kind: secret
id: /shop/db-password
generate: true
---
kind: secret
id: /shop/key-base
generate: true
