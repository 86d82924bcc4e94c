// Package postgres runs one PostgreSQL server of the package postgres, inside its container.
//
// It starts, copies, rewinds and promotes the server as package quorum decides, and talks to
// the other supervisors of the service. It needs neither agent nor master, and is never between a
// client and the server.
package postgres
