package integration

import "testing"

func TestEfficiencyReplayFollowsTheManual(t *testing.T) {
	t.Parallel()
	page := readRunbook(t, "reference/replay.md")
	out := page.shell(t, page.dir(t), plainEnv(), page.rest())
	err := matchesAll(out, `one pool, by request +\d+ .* 1\.00 `, `one pool, right-sized +\d+ `, `and 0\.\d\d right-sized`,
		`paired at random`, `one pool, lending +\d+ `, `Sharing: +\d\.\d\d`, `Over bound: +1\.0`, `0\.[0-4]\d of machines sized for the peak`, `index,node\n0,\d+\n1,\d+\n`)
	if err != nil {
		t.Fatal(err)
	}
}
