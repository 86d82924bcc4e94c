good:
	true
unit: # fails the first time
	! mkdir bin/unit
edit:
	touch new.go
