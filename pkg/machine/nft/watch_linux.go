package nft

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	socket "github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// Watch calls changed soon after somebody, this process too, may have deleted a table whose
// name contains name, or a chain, rule or set of it. It ends with ctx, or with an error.
func Watch(ctx context.Context, name string, changed func()) error {
	return watch(ctx, func() {}, changed, func(m socket.Message) bool {
		switch m.Header.Type & 0xff {
		case unix.NFT_MSG_DELTABLE, unix.NFT_MSG_DELCHAIN, unix.NFT_MSG_DELRULE, unix.NFT_MSG_DELSET:
			return bytes.Contains(m.Data, []byte(name))
		}
		return false
	})
}

// WatchOthers is like Watch, for any change of the chains and rules of tables whose names do
// not begin with own. It also calls changed once it listens, so that no change is missed.
func WatchOthers(ctx context.Context, own string, changed func()) error {
	const name = 8 // the table is the first attribute
	return watch(ctx, changed, changed, func(m socket.Message) bool {
		return m.Header.Type&0xff <= unix.NFT_MSG_DELRULE && len(m.Data) > name && !bytes.HasPrefix(m.Data[name:], []byte(own))
	})
}

func watch(ctx context.Context, begun, changed func(), matters func(socket.Message) bool) error {
	c, err := socket.Dial(unix.NETLINK_NETFILTER, &socket.Config{Groups: 1 << (unix.NFNLGRP_NFTABLES - 1)})
	if err != nil {
		return fmt.Errorf("watch nftables: %w", err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	begun()
	for {
		news, err := c.Receive()
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, unix.ENOBUFS), slices.ContainsFunc(news, matters): // the first means that news were lost
			changed()
		case err != nil:
			return fmt.Errorf("watch nftables: %w", err)
		}
	}
}
