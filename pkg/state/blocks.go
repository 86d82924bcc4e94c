package state

import (
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableBlocks holds the blocks of overlay addresses.
const TableBlocks Table = 22

var blockRows = plain[dcos.Block]{table: TableBlocks, name: "blocks", key: func(b *dcos.Block) string { return b.Subnet }}

var blockObject = object{rows: blockRows.kind()}

// Block returns the block with a subnet.
func (v View) Block(subnet string) (*dcos.Block, bool) { return blockRows.in(v.t).Get(subnet) }

// Blocks yields all blocks of overlay addresses.
func (v View) Blocks() iter.Seq[*dcos.Block] { return blockRows.in(v.t).All() }
