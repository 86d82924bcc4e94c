package network

import (
	"context"
	"fmt"
	"os"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"
)

// PlugCut is like Plug, but leaves the task's interface down. The task reaches only its own addresses.
func (h *Host) PlugCut(ctx context.Context, key string) (Plug, *os.File, error) {
	p, ns, err := h.Plug(ctx, key, nil)
	if err != nil {
		return p, nil, err
	}
	if err := cut(ns); err != nil {
		ns.Close()
		return p, nil, fmt.Errorf("cut the task's network: %w", err)
	}
	return p, ns, nil
}

func cut(ns *os.File) error {
	nl, err := netlink.NewHandleAt(netns.NsHandle(ns.Fd()), unix.NETLINK_ROUTE)
	if err != nil {
		return err
	}
	defer nl.Close()
	eth, err := nl.LinkByName(taskLink)
	if err != nil {
		return err
	}
	return nl.LinkSetDown(eth)
}
