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
	c, err := socket.Dial(unix.NETLINK_NETFILTER, &socket.Config{Groups: 1 << (unix.NFNLGRP_NFTABLES - 1)})
	if err != nil {
		return fmt.Errorf("watch nftables: %w", err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	deletes := func(m socket.Message) bool {
		switch m.Header.Type & 0xff {
		case unix.NFT_MSG_DELTABLE, unix.NFT_MSG_DELCHAIN, unix.NFT_MSG_DELRULE, unix.NFT_MSG_DELSET:
			return bytes.Contains(m.Data, []byte(name))
		}
		return false
	}
	for {
		news, err := c.Receive()
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, unix.ENOBUFS), slices.ContainsFunc(news, deletes): // the first means that news were lost
			changed()
		case err != nil:
			return fmt.Errorf("watch nftables: %w", err)
		}
	}
}
