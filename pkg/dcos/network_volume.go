package dcos

// NetworkVolume is storage outside the cluster, which a driver mounts wherever its task runs.
type NetworkVolume struct {
	Driver string `cbor:"1,keyasint" since:"5"`
	Name   string `cbor:"2,keyasint" since:"5"`
	// Options and GiB are for the driver.
	Options map[string]string `cbor:"3,keyasint,omitempty" json:",omitempty" since:"5"`
	GiB     int64             `cbor:"4,keyasint,omitempty" json:",omitempty" since:"5"`
	// Shared lets other tasks have it at the same time, if they say so too.
	Shared bool `cbor:"5,keyasint,omitempty" json:",omitempty" since:"5"`
}

// NetworkVolumes returns the app's network volumes in the order of its definition.
func (a *App) NetworkVolumes() []VolumeMount {
	var out []VolumeMount
	for _, v := range a.VolumeMounts() {
		if v.Network != nil {
			out = append(out, v)
		}
	}
	return out
}
