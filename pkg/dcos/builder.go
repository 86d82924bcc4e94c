package dcos

import "strings"

// Builders run privileged, so they lie where no team may write or reach their volumes.
const (
	// ClusterBuilder builds the images that belong to no team.
	ClusterBuilder AppID = "/dcos/buildkit"
	// TeamBuilders is the group with a builder for each team, under the team's name.
	TeamBuilders AppID = "/dcos/builders"
)

// IsBuilder reports whether an app builds images.
func (id AppID) IsBuilder() bool { return id == ClusterBuilder || id.buildsFor() != "" }

// buildsFor returns the name of the team whose builder an app is, or "".
func (id AppID) buildsFor() string {
	if team, ok := strings.CutPrefix(string(id), string(TeamBuilders)+"/"); ok && !strings.Contains(team, "/") {
		return team
	}
	return ""
}

// A source tag is SourceTag and SourceDigits of the checksum of what an image was built from.
const (
	SourceTag    = "src-"
	SourceDigits = 24
)

// IsSourceTag reports whether a tag is one. Unlike others, it keeps no image from being collected.
func IsSourceTag(tag string) bool {
	sum, ok := strings.CutPrefix(tag, SourceTag)
	return ok && len(sum) == SourceDigits && strings.Trim(sum, "0123456789abcdef") == ""
}
