//go:build proof

package sizetest

const proof = true
