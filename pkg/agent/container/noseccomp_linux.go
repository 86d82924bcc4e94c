//go:build !seccomp

package container

import "errors"

func seccompSupported() bool { return false }

func seccompProgram() ([]byte, error) { return nil, nil }

func ignoreSwitchToRoot() error { return errors.New("this build lacks it: use make build") }
