// Package index reads and writes the corpus service's tables, and applications do not need it unless they call that service. The
// tables hold jobs, what their sources held, documents and passages, and this package also searches them. It is the only place that
// knows their SQL.
//
// What a job writes is fenced by its attempt (Fence): the first statement of each of its transactions holds the job's row
// and finds no row when a later attempt has begun, and the answer is ErrSuperseded. This stands beside the lease guard and
// replaces none of it.
//
// A document is known by its URI and has one published version. A new version is written as a draft, in transactions
// short enough for the guard's bound, and published in the transaction that writes its last passage: a search
// sees the whole old or the whole new one. A document whose text is what is published already is only confirmed, so
// that indexing again changes nothing.
//
// An error is one of the sentinels, or the database's own, which the caller hands to the platform.
package index
