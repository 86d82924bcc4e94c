// Command webapp is a careless web server for tests: it listens late, and SIGTERM ends it in
// the middle of its requests. It returns what is posted to it, and echoes a WebSocket.
package main

import (
	"io"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/coder/websocket"
)

func main() {
	time.Sleep(300 * time.Millisecond)
	http.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		time.Sleep(40 * time.Millisecond)
		w.Header().Set("Task", os.Getenv("MESOS_TASK_ID"))
		if os.Getenv("BROKEN") != "" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		_, _ = w.Write(body)
	})
	http.HandleFunc("GET /socket", func(w http.ResponseWriter, r *http.Request) {
		c, err := websocket.Accept(w, r, nil)
		if err != nil {
			return
		}
		conn := websocket.NetConn(r.Context(), c, websocket.MessageText)
		_, _ = io.Copy(conn, conn)
	})
	log.Fatal(http.ListenAndServe(":"+os.Getenv("PORT0"), nil))
}
