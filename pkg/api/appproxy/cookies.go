package appproxy

import (
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	maxJars    = 1024
	maxCookies = 32 // in a jar
	maxJarSize = 16 << 10
)

// jars keeps the cookies that apps set for browsers. A browser would not send them from a
// sandbox, and they would share its store with the login. The zero value is empty.
type jars struct {
	mu sync.Mutex
	of map[guest]*jar // guarded by mu
}

// jar holds the cookies of one guest by name, the newest last. Their paths do not count.
type jar struct {
	cookies []*http.Cookie
	used    time.Time
}

func expired(c *http.Cookie, now time.Time) bool {
	return c.MaxAge < 0 || !c.Expires.IsZero() && !c.Expires.After(now)
}

// get returns the cookies of a guest. They must not be modified.
func (j *jars) get(g guest, now time.Time) []*http.Cookie {
	j.mu.Lock()
	defer j.mu.Unlock()
	in := j.of[g]
	if in == nil {
		return nil
	}
	in.used = now
	in.cookies = slices.DeleteFunc(in.cookies, func(c *http.Cookie) bool { return expired(c, now) })
	return slices.Clone(in.cookies)
}

// put sets cookies of a guest. Beyond the limits, the oldest cookies and jars go.
func (j *jars) put(g guest, cookies []*http.Cookie, now time.Time) {
	if len(cookies) == 0 {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	in := j.open(g)
	in.used = now
	for _, c := range cookies {
		if c.MaxAge > 0 {
			c.Expires = now.Add(time.Duration(min(c.MaxAge, 1<<25)) * time.Second) //nolint:gosec // the cookie is the app's, and never reaches a browser as it is
		}
		in.cookies = slices.DeleteFunc(in.cookies, func(old *http.Cookie) bool { return old.Name == c.Name })
		if !expired(c, now) {
			in.cookies = append(in.cookies, c)
		}
	}
	size := 0
	for i, c := range slices.Backward(in.cookies) {
		if size += len(c.Raw); size > maxJarSize || len(in.cookies)-i > maxCookies {
			in.cookies = slices.Clone(in.cookies[i+1:])
			break
		}
	}
}

// open returns the jar of a guest, which may be new. The caller holds mu.
func (j *jars) open(g guest) *jar {
	if in := j.of[g]; in != nil {
		return in
	}
	if j.of == nil {
		j.of = map[guest]*jar{}
	}
	if len(j.of) >= maxJars {
		var oldest guest
		for other, in := range j.of {
			if j.of[oldest] == nil || in.used.Before(j.of[oldest].used) {
				oldest = other
			}
		}
		delete(j.of, oldest)
	}
	j.of[g] = &jar{}
	return j.of[g]
}
