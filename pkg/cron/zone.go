package cron

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for machines without zone files

	"github.com/dcos-go/dcos/pkg/dcos"
)

// javaZones lists Java's short ids, each with what it stands for.
const javaZones = " ACT=Australia/Darwin AET=Australia/Sydney AGT=America/Argentina/Buenos_Aires ART=Africa/Cairo" +
	" AST=America/Anchorage BET=America/Sao_Paulo BST=Asia/Dhaka CAT=Africa/Harare CNT=America/St_Johns CST=America/Chicago" +
	" CTT=Asia/Shanghai EAT=Africa/Addis_Ababa ECT=Europe/Paris IET=America/Indiana/Indianapolis IST=Asia/Kolkata" +
	" JST=Asia/Tokyo MIT=Pacific/Apia NET=Asia/Yerevan NST=Pacific/Auckland PLT=Asia/Karachi PNT=America/Phoenix" +
	" PRT=America/Puerto_Rico PST=America/Los_Angeles SST=Pacific/Guadalcanal VST=Asia/Ho_Chi_Minh "

// Zone returns a time zone by its IANA name, like Europe/Berlin. As Java does, it also takes
// short ids such as PST, and offsets such as +05:30 or GMT-8. "" is UTC.
func Zone(name string) (*time.Location, error) {
	if name == "" || name == "Z" || name == "UT" || name == "UTC" {
		return time.UTC, nil
	}
	if seconds, ok := offsetOf(name); ok {
		return time.FixedZone(name, seconds), nil
	}
	iana := name
	if _, rest, ok := strings.Cut(javaZones, " "+name+"="); ok && len(name) == 3 {
		iana, _, _ = strings.Cut(rest, " ")
	}
	// Names of zones begin with a capital. Others, and Local, mean what a machine likes.
	if len(iana) < 64 && iana[0] >= 'A' && iana[0] <= 'Z' && iana != "Local" && !strings.Contains(iana, "//") && !strings.Contains(iana, ".") {
		if loc, err := time.LoadLocation(iana); err == nil {
			return loc, nil
		}
	}
	return nil, fmt.Errorf("%w: time zone %.64q is not known: expected a name like Europe/Berlin, UTC, or an offset like +05:30", dcos.ErrInvalid, name)
}

// offsetOf reads +H, +HH, +HHMM or +HH:MM, with either sign, and with an optional UTC, GMT
// or UT before it.
func offsetOf(name string) (seconds int, ok bool) {
	at := strings.IndexAny(name, "+-")
	if prefix := name[:max(at, 0)]; at < 0 || prefix != "" && prefix != "UTC" && prefix != "GMT" && prefix != "UT" {
		return 0, false
	}
	hours, minutes, colon := strings.Cut(name[at+1:], ":")
	if !colon {
		minutes = "00"
		if len(hours) == 4 {
			hours, minutes = hours[:2], hours[2:]
		}
	}
	h, errH := strconv.ParseUint(hours, 10, 8)
	m, errM := strconv.ParseUint(minutes, 10, 8)
	if errH != nil || errM != nil || len(hours) > 2 || len(minutes) != 2 || m > 59 || h*60+m > 18*60 {
		return 0, false
	}
	if seconds = int(h*60+m) * 60; name[at] == '-' {
		seconds = -seconds
	}
	return seconds, true
}
