//go:build proof

package integration

import "testing"

func TestTeamMemberSeesOnlyTheTeamOnThePage(t *testing.T) { browseAlone(t, "member") }
