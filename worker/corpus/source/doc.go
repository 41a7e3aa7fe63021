// Package source lists and opens the corpus service's documents, and applications do not need it. A source is a path, a file URL, a
// bucket URL or an HTTP URL.
//
// A listing is what was there at that moment, sorted by URI. One document is a stream with a limit on its size: nothing is read
// into memory here, and nothing past the limit is read at all.
//
// Local files are read through io/fs and not through a file bucket, which leaves out folders that it may not read and
// follows links to anywhere. Here such a folder is an item that is refused when it is opened. Hidden
// names, such as those that begin with a dot, are left out of folders and buckets alike. Links to files are followed, links to folders are not.
//
// What may be read: everything that is not HTTP must lie below Config.Base, links included; which hosts answer is decided by
// Config.HTTP. Sources carry no login and no driver options. The query of a web source may be a secret: it is sent, and is in no
// name and no error.
//
// Errors carry a refusal.Code, chosen in one function (classify). Only refusal.Unavailable can heal. The error behind it is told
// in words and not passed on as a value, so that nobody takes an error of a web server for one of the platform's own.
package source
