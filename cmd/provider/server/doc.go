// Package server is a small summary provider, and applications do not need it. It is an HTTP server that answers the contract in
// worker/product/contract with extracts made by cmd/provider/extract. The demo and the tests run it; production points PROVIDER_URL at
// any endpoint with the same contract. It asks the user about each gap in a text, which is written [ask: QUESTION].
//
// It remembers each key that it executed, but only in memory: a restarted
// provider executes a key again, and the journal file, which outlives the
// process, then shows two executions. It never logs a text, and has no
// authentication: bind it to loopback.
//
// A request that it cannot take is refused with a code of the contract and had
// no effect. Load above the limit is refused with 429 and Retry-After; nothing
// queues without bound. Faults for tests are in Faults and off by default.
package server
