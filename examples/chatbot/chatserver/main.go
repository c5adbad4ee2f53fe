// Chatserver runs the test chat API on its own.
package main

import (
	"flag"
	"log"
	"net"
	"net/http"
	"os"

	"example.com/holdfast/examples/chatbot/chatapi"
)

func main() {
	o := chatapi.Defaults
	addr := flag.String("listen", "127.0.0.1:7350", "address to listen on")
	flag.IntVar(&o.Messages, "messages", o.Messages, "number of updates at the start")
	flag.IntVar(&o.Chats, "chats", o.Chats, "number of chats")
	flag.IntVar(&o.Blocked, "blocked", o.Blocked, "number of chats that have blocked the bot")
	flag.IntVar(&o.Rate, "rate", o.Rate, "sends allowed per second (0: no limit)")
	flag.Parse()
	if o.Chats < 1 {
		log.Fatal("-chats must be at least 1")
	}
	l, err := net.Listen("tcp", *addr)
	if err != nil {
		log.Fatal(err)
	}
	log.Printf("chat API at http://%s", l.Addr())
	log.Fatal(http.Serve(l, chatapi.New(o, os.Stdout)))
}
