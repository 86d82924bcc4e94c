package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// database is an element of the option databases.
type database struct {
	Name, Owner string
	Extensions  []string
	Users       []string // if not nil, the only ones besides the owner that may connect
}

// settle ends a deployment or update with the work that needs all instances running. It restarts none.
// Its arguments are the options upgrade.rehearse_only and databases.
func settle(ctx context.Context, c *config, args []string) error {
	var all []database
	if len(args) != 2 || json.Unmarshal([]byte(args[1]), &all) != nil {
		return errors.New("expected true or false, and the databases as JSON")
	}
	if c.Borrows {
		if err := c.ordering(ctx, func() error { return c.upgrade(ctx, args[0] == "true") }); err != nil {
			return err
		}
	}
	return c.setUp(ctx, all)
}

// setUp gives databases their users and extensions.
func (c *config) setUp(ctx context.Context, all []database) error {
	address, err := c.primaryAddress(ctx)
	if err != nil {
		return err
	}
	for _, d := range all {
		if sql := d.statements(slices.Sorted(maps.Keys(c.Users))); sql != nil {
			_, failed := queryOnce(ctx, address+keyword("dbname", d.Name), sql...)
			if failed != nil && err == nil {
				err = fmt.Errorf("set up the database %s; correct databases or service.image: %w", d.Name, failed)
			}
		}
	}
	return err
}

func (c *config) primaryAddress(ctx context.Context) (string, error) {
	primary := c.primary(ctx)
	if primary == nil {
		return "", errNoPrimary
	}
	return c.source(primary)
}

// statements returns the SQL that applies the options of a database. users are those of the service.
func (d database) statements(users []string) (sql []string) {
	if d.Users != nil {
		sql = []string{"BEGIN", "REVOKE CONNECT ON DATABASE " + identifier(d.Name) + " FROM PUBLIC"}
		for _, user := range users {
			form := "REVOKE CONNECT ON DATABASE %s FROM %s"
			if user == d.Owner || slices.Contains(d.Users, user) {
				form = "GRANT CONNECT ON DATABASE %s TO %s"
			}
			sql = append(sql, fmt.Sprintf(form, identifier(d.Name), identifier(user)))
		}
		sql = append(sql, "COMMIT")
	}
	for _, name := range d.Extensions {
		sql = append(sql, "SET search_path = public", "CREATE EXTENSION IF NOT EXISTS "+identifier(name)+" CASCADE")
	}
	return sql
}
