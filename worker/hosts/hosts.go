// Package hosts decides where a worker may connect, and applications do not need it unless they fetch URLs that somebody else chose.
//
// It decides at each connection, about the name and then about the address that is really dialled. So neither a redirect nor a
// name server that changes its answer leads anywhere else.
package hosts

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// Refusals of a connection. They do not tell the address: whoever chose the URL reads them.
var (
	ErrHost    = errors.New("the host is not in WEB_HOSTS")
	ErrAddress = errors.New("the host has an address that is not public, and that WEB_HOSTS does not allow")
)

var namePattern = regexp.MustCompile(`^(\*|[a-z0-9_-]+)(\.[a-z0-9_-]+)*$`)

// List is what is allowed. The zero value allows nothing.
type List struct {
	hosts []host
	// networks are where a listed name may lead, besides public addresses. They allow no host by themselves.
	networks []netip.Prefix
}

// host is a name, a pattern or an address. Without a port it has all.
type host struct{ name, port string }

// UnmarshalText reads entries with commas between them: NAME, *.DOMAIN, * or ADDRESS, each with an optional :PORT, or a network.
func (l *List) UnmarshalText(text []byte) error {
	*l = List{}
	for i, entry := range strings.Split(strings.ToLower(string(text)), ",") {
		entry = strings.TrimSpace(entry)
		if network, err := netip.ParsePrefix(entry); err == nil {
			l.networks = append(l.networks, network)
			continue
		}
		h := host{name: entry}
		if name, port, err := net.SplitHostPort(entry); err == nil {
			if _, err := strconv.ParseUint(port, 10, 16); err == nil {
				h = host{name, port}
			}
		}
		if net.ParseIP(h.name) == nil && !namePattern.MatchString(h.name) {
			return fmt.Errorf("read hosts: entry %d is neither a host nor a network", i+1)
		}
		l.hosts = append(l.hosts, h)
	}
	return nil
}

// Dial returns a function that connects through dialer to what is allowed. Errors: ErrHost, ErrAddress, the dialer's.
func (l *List) Dial(dialer net.Dialer) func(ctx context.Context, network, target string) (net.Conn, error) {
	return func(ctx context.Context, network, target string) (net.Conn, error) {
		entries := l.matching(target)
		if len(entries) == 0 {
			return nil, ErrHost // before it is looked up: a question to a name server is a message too
		}
		checked := dialer
		checked.Control = func(_, dialled string, _ syscall.RawConn) error {
			if address, err := netip.ParseAddrPort(dialled); err != nil || !l.reaches(entries, address.Addr()) {
				return ErrAddress
			}
			return nil
		}
		return checked.DialContext(ctx, network, target)
	}
}

// matching returns the entries that allow a host:port.
func (l *List) matching(target string) []host {
	name, port, err := net.SplitHostPort(strings.ToLower(target))
	if err != nil {
		return nil
	}
	var found []host
	for _, h := range l.hosts {
		domain, pattern := strings.CutPrefix(h.name, "*")
		if (h.port == "" || h.port == port) && (h.name == name || pattern && strings.HasSuffix(name, domain)) {
			found = append(found, h)
		}
	}
	return found
}

// reaches reports whether a host that these entries allow may have the address.
func (l *List) reaches(entries []host, address netip.Addr) bool {
	address = address.Unmap().WithZone("")
	// Where a cloud hands out tokens and the configuration of the machine.
	if address.IsLinkLocalUnicast() || in(address, "168.63.129.16/32", "fd00:ec2::/32") {
		return false
	}
	return public(address) ||
		slices.ContainsFunc(entries, func(h host) bool { return h.name == address.String() }) ||
		slices.ContainsFunc(l.networks, func(network netip.Prefix) bool { return network.Contains(address) })
}

// public leaves out what IANA keeps for special purposes, and the addresses of IPv6 that wrap one of IPv4.
func public(address netip.Addr) bool {
	if address.Is6() {
		return in(address, "2000::/3") && !in(address, "2001::/23", "2001:db8::/32", "2002::/16")
	}
	return address.IsGlobalUnicast() && !address.IsPrivate() && !in(address,
		"0.0.0.0/8", "100.64.0.0/10", "192.0.0.0/24", "192.0.2.0/24", "198.18.0.0/15", "198.51.100.0/24", "203.0.113.0/24", "240.0.0.0/4")
}

func in(address netip.Addr, networks ...string) bool {
	return slices.ContainsFunc(networks, func(network string) bool { return netip.MustParsePrefix(network).Contains(address) })
}
