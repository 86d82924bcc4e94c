//go:build !linux

package hunt

func useHugePages(int) {}
