// The staging test is a module of its own, so that Terratest's requirements do not become the application's.
module staging

go 1.26.0

require github.com/kesita/platform v0.0.0-00010101000000-000000000000

replace github.com/kesita/platform => ../../../..
