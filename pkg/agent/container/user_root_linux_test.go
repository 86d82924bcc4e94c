package container

import (
	"strings"
	"testing"
)

func TestRootNeedsNoEntryInPasswd(t *testing.T) {
	for passwd, home := range map[string]string{"": "/", "web:x:7:7::/web:": "/", "root:x:0:0::/root:": "/root"} {
		for _, name := range []string{"root", "root:root", "0:root", ""} {
			if who, err := resolve(name, strings.NewReader(passwd), strings.NewReader("")); err != nil || who.uid+who.gid != 0 || who.home != home {
				t.Errorf("%q in %q: %+v, %v", name, passwd, who, err)
			}
		}
	}
}
