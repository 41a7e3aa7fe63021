name          = "shop"
namespace     = "staging"
administrator = "postgres"
services      = { order_book = { secrets = ["PAYMENT_KEY"] } }
secret_values = { administrator = "given-password", "order_book/PAYMENT_KEY" = "given-key" }
