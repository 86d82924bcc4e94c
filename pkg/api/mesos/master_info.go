package mesos

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"strconv"

	"github.com/dcos-go/dcos/pkg/dcos"
	"github.com/dcos-go/dcos/pkg/mesos/convert"
	"github.com/dcos-go/dcos/pkg/mesos/mesospb"
)

// Version is the release of Mesos whose API this is. Clients want digits and dots only.
const Version = "1.11.0"

// MasterInfo describes a master, whose region and zone may be "".
func MasterInfo(m dcos.Master, region, zone string) *mesospb.MasterInfo {
	host, port, _ := net.SplitHostPort(m.API)
	number, _ := strconv.ParseUint(port, 10, 16)
	info := &mesospb.MasterInfo{
		Id: new(fmt.Sprintf("%016x", uint64(m.ID))), Ip: new(uint32), Port: new(uint32(number)), Pid: new("master@" + m.API),
		Hostname: &host, Version: new(Version), Address: &mesospb.Address{Hostname: &host, Port: new(int32(number))},
		Domain: convert.Domain(&dcos.Node{Region: region, Zone: zone}),
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		if info.Address.Ip = &host; ip.Is4() {
			*info.Ip = binary.LittleEndian.Uint32(ip.AsSlice()) // Mesos sends the bytes in the network's order
		}
	}
	for _, kind := range []mesospb.MasterInfo_Capability_Type{
		mesospb.MasterInfo_Capability_AGENT_UPDATE, mesospb.MasterInfo_Capability_AGENT_DRAINING, mesospb.MasterInfo_Capability_QUOTA_V2,
	} {
		info.Capabilities = append(info.Capabilities, &mesospb.MasterInfo_Capability{Type: &kind})
	}
	return info
}
