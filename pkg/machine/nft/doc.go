// Package nft has what the nftables tables of a node have in common: the connection to the
// kernel, and parts of rules for IPv4. It knows none of the tables.
package nft
