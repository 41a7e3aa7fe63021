// Package summarise is the product service's client of a summary provider, and applications do not need it. It makes one call with a
// bounded number of attempts, and answers the question that matters after a failure: may the provider have acted?
//
// The protocol is in worker/product/contract. The client never logs, and no error of it
// holds a text, a URL or an error of the network: what comes out is a sentinel with a
// reason of a closed list. That also keeps a provider's outage from being taken for one of
// our own platform.
//
// What an attempt can end with:
//
//	success                                   the receipt
//	not reached, 429, 503 with Retry-After    sent again; the provider did nothing
//	other 5xx, 408, 409, 425                  its receipt is asked for; it may have acted
//	timeout or a cut connection after sending its receipt is asked for; it may have acted
//	other statuses, a reused key              ErrProviderRefused at once
//	2xx that keeps no contract                ErrProviderNonsense at once; it may have acted
//
// An answer that was lost stays unknown until the provider shows the receipt or says
// that there is none: neither a refusal nor silence proves that nothing was done. Errors of
// the platform, from BeforeSend or from the transport's own lease check, pass
// through as they are.
package summarise
