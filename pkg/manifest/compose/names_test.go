package compose

import "testing"

func TestNamesThatOnlyDockerAnswersAreNamed(t *testing.T) {
	t.Parallel()
	mustLoad(t, oneFile("services: {db: {image: a, hostname: db.local}, b: {image: b, network_mode: bridge, links: [db]}}")).
		says(t, "do not find this one as db.local", "links: gives no names")
}
