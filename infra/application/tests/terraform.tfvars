name                 = "shop"
environment          = "staging"
image                = "registry.example.com/acme/shop@sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
database_host        = "postgres.example.com"
database_connections = 400
secret_values        = { administrator = "a", "shop/TOKEN" = "b", "shop/owner" = "c" }
