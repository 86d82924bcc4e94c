good:
	true
unit: # fails the first time
	! mkdir bin/unit
edit:
	touch new.go
hunt: # finds a failure the first time, and goes on
	@if mkdir bin/hunt; then printf 'seed 7 fails at 1 s\nPASS the next\n' >bin/hunt/log; exec tail -f bin/hunt/log; fi
