package traffic

// Spelling returns the name of a header as clients and servers write it, given the form that
// net/http makes of it. Case should not matter, but many small programs compare names exactly.
func Spelling(name string) string {
	switch name {
	case "Sec-Websocket-Accept":
		return "Sec-WebSocket-Accept"
	case "Sec-Websocket-Extensions":
		return "Sec-WebSocket-Extensions"
	case "Sec-Websocket-Key":
		return "Sec-WebSocket-Key"
	case "Sec-Websocket-Protocol":
		return "Sec-WebSocket-Protocol"
	case "Sec-Websocket-Version":
		return "Sec-WebSocket-Version"
	case "Content-Md5":
		return "Content-MD5"
	case "Dav":
		return "DAV"
	case "Etag":
		return "ETag"
	case "Last-Event-Id":
		return "Last-Event-ID"
	case "Soapaction":
		return "SOAPAction"
	case "Www-Authenticate":
		return "WWW-Authenticate"
	}
	return name
}

// Respell gives headers their Spelling. The methods of http.Header no longer find those that change.
func Respell(h map[string][]string) {
	for name, values := range h {
		if usual := Spelling(name); usual != name {
			h[usual] = values
			delete(h, name)
		}
	}
}
