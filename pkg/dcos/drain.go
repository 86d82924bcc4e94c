package dcos

// DrainToUninstall is the reason of a drain that ends with `dcos uninstall` on the
// machine. The masters keep such a node when it is empty, so that whoever removes it finds
// it again after an interruption.
const DrainToUninstall = "not in the list of machines any more; to be uninstalled"

// DefaultKillGraceMillis is Mesos' default for the time between SIGTERM and SIGKILL.
const DefaultKillGraceMillis = 3000
