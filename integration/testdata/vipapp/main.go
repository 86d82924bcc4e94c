// Command vipapp is a server and a client for the tests of virtual IPs.
//
//	vipapp serve PORT NAME         answers TCP and UDP with NAME, after a while; SIGTERM ends it at once
//	vipapp ask NETWORK ADDRESS     prints the answer
//	vipapp lookup SERVER NAME      prints the addresses that a DNS server gives
//	vipapp knock ADDRESS FILE      connects again and again until FILE exists, and prints the counts
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"time"
)

func main() {
	switch a, b := os.Args[2], os.Args[3]; os.Args[1] {
	case "serve":
		serve(":"+a, []byte(b))
	case "ask":
		ask(a, b)
	case "lookup":
		r := net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return net.Dial("udp", a) }}
		fmt.Println(must(r.LookupHost(context.Background(), b)))
	case "knock":
		knock(a, b)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func serve(at string, name []byte) {
	time.Sleep(300 * time.Millisecond)
	p := must(net.ListenPacket("udp4", at))
	go func() {
		for {
			if _, from, err := p.ReadFrom(make([]byte, 1)); err == nil {
				_, _ = p.WriteTo(name, from)
			}
		}
	}()
	for l := must(net.Listen("tcp4", at)); ; {
		c := must(l.Accept())
		_, _ = c.Write(name)
		_ = c.Close()
	}
}

func ask(network, to string) {
	c := must(net.DialTimeout(network, to, 20*time.Second))
	_ = c.SetDeadline(time.Now().Add(5 * time.Second))
	if network == "udp" {
		must(c.Write([]byte("?")))
	}
	b := make([]byte, 64)
	fmt.Println(string(b[:must(c.Read(b))]))
}

func knock(to, stop string) {
	good, bad := 0, 0
	for end := time.Now().Add(10 * time.Minute); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if _, err := os.Stat(stop); err == nil {
			break
		}
		c, err := net.DialTimeout("tcp", to, 20*time.Second)
		if err != nil {
			bad++
			log.Print(err)
			continue
		}
		good++
		_ = c.Close()
	}
	fmt.Println(good, "good,", bad, "failed")
}
