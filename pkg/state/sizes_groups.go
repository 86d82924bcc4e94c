package state

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TableGroupRightsizes holds the right-sizing settings of groups. They are not in the rows of
// groups, which deployments replace and remove.
const TableGroupRightsizes Table = 47

var groupRightsizeRows = plain[GroupRightsize]{
	table: TableGroupRightsizes, name: "group-rightsizes", key: func(g *GroupRightsize) string { return string(g.Group) },
}

var groupRightsizeObject = object{
	rows: groupRightsizeRows.kind(),
	commands: []*command{
		define(300, "set-group-rightsize", (*txn).setGroupRightsize, func(c SetGroupRightsize) string { return string(c.Group) }).since(4),
	},
}

// GroupRightsize is the setting for the apps below a group that have none of their own. It
// stays while the group is empty.
type GroupRightsize struct {
	Group     dcos.AppID     `cbor:"1,keyasint"`
	Rightsize dcos.Rightsize `cbor:"2,keyasint,omitempty"`
}

// SetGroupRightsize changes or removes the setting of a group. What the new setting does not
// allow is allocated as asked at once.
type SetGroupRightsize GroupRightsize

func (SetGroupRightsize) isCommand() {}

// GroupRightsizes yields the settings of groups in the order of their ids.
func (v View) GroupRightsizes() iter.Seq[*GroupRightsize] {
	return visible(v, groupRightsizeRows.in(v.t).All())
}

// groupRightsize returns the setting of the nearest group around an app that has one.
func (t *tables) groupRightsize(app dcos.AppID) (*GroupRightsize, bool) {
	rows := groupRightsizeRows.in(t)
	for id := string(app); id != "" && rows.Len() > 0; {
		id = id[:max(strings.LastIndexByte(id, '/'), 0)]
		if row, ok := rows.Get(cmp.Or(id, string(RootGroup))); ok {
			return row, true
		}
	}
	return nil, false
}

func (x *txn) setGroupRightsize(c SetGroupRightsize) error {
	if id, err := dcos.ParseAppID(string(c.Group)); c.Group != RootGroup && (err != nil || id != c.Group) {
		return fmt.Errorf("%w: %.200q is not the id of a group", dcos.ErrInvalid, c.Group)
	}
	if err := c.Rightsize.Check(); err != nil {
		return fmt.Errorf("group %s: %w", c.Group, err)
	}
	rows, to := groupRightsizeRows.in(x.t), c.Rightsize.Stored()
	if _, has := rows.Get(string(c.Group)); !has && to != dcos.RightsizeUnset && rows.Len() >= maxGroups {
		return fmt.Errorf("%w: %d groups have a setting for right-sizing, which is the most: remove some", dcos.ErrExhausted, maxGroups)
	}
	x.changeSetting(slices.Collect(View{x.t}.AppsBelow(c.Group)), func() {
		if to == dcos.RightsizeUnset {
			groupRightsizeRows.remove(x, string(c.Group))
		} else {
			groupRightsizeRows.put(x, &GroupRightsize{Group: c.Group, Rightsize: to})
		}
	})
	return nil
}

// changeSetting calls change, which may alter the settings that hold for some apps, and lets
// their allocations follow.
func (x *txn) changeSetting(rows []*AppRow, change func()) {
	was := make([]dcos.Rightsize, len(rows))
	for i, row := range rows {
		was[i] = x.t.rightsize(row.App)
	}
	change()
	for i, row := range rows {
		x.followSetting(row, was[i])
	}
}
