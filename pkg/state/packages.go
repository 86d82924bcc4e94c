package state

import (
	"fmt"
	"iter"

	"github.com/dcos-go/dcos/pkg/dcos"
)

// TablePackages holds the packages.
const TablePackages Table = 8

var packageRows = plain[dcos.Package]{table: TablePackages, name: "packages", key: func(r *dcos.Package) string { return string(r.App) }}

var packageObject = object{
	rows: packageRows.kind(),
	commands: []*command{
		define(21, "put-package", (*txn).putPackage, func(c PutPackage) string { return string(c.Package.App) }),
		define(22, "remove-package", (*txn).removePackage, func(c RemovePackage) string { return string(c.App) }),
	},
}

// PutPackage records an installed package. It is refused if the app has one
// already.
type PutPackage struct {
	Package dcos.Package `cbor:"1,keyasint"`
}

// RemovePackage removes the record of an installed package. Its app must be
// deleted separately.
type RemovePackage struct {
	App dcos.AppID `cbor:"1,keyasint"`
}

func (PutPackage) isCommand()    {}
func (RemovePackage) isCommand() {}

// Package returns the package that was installed as an app.
func (v View) Package(id dcos.AppID) (*dcos.Package, bool) {
	return lookUp(v, packageRows.in(v.t), string(id))
}

// Packages yields the installed packages in the order of their app ids.
func (v View) Packages() iter.Seq[*dcos.Package] { return visibleBy(v, packageRows.in(v.t), byPath) }

func (x *txn) putPackage(c PutPackage) error {
	p := c.Package
	if err := p.Check(); err != nil {
		return err
	}
	if old, ok := packageRows.in(x.t).Get(string(p.App)); ok {
		return fmt.Errorf("%w: package %s %s is installed as app %s already", dcos.ErrConflict, old.Name, old.Version, p.App)
	}
	p.InstalledAt = x.t.time
	packageRows.put(x, &p)
	return nil
}

func (x *txn) removePackage(c RemovePackage) error {
	return packageRows.removeOrFail(x, string(c.App), "package of app "+string(c.App))
}
