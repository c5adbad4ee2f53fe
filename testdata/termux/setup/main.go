// Setup prints what termux.Setup changes in a program that also uses the store.
package main

import (
	"crypto/tls"
	"fmt"
	"log"
	"os"
	"time"

	"example.com/holdfast/termux"
	_ "example.com/holdfast/v2"
	_ "example.com/holdfast/worker"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == "skip" {
		report()
		return
	}
	if err := termux.Setup(); err != nil {
		log.Fatal(err)
	}
	fmt.Println("arguments:", os.Args[1:])
	report()
}

func report() {
	zone, _ := time.Now().Zone()
	conn, err := tls.Dial("tcp", "queue.test:6380", nil)
	if err != nil {
		fmt.Printf("%s, not connected: %v\n", zone, err)
		return
	}
	conn.Close()
	fmt.Printf("%s, connected\n", zone)
}
