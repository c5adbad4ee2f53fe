package termux_test

import (
	"flag"
	"log"

	"example.com/holdfast/termux"
)

func ExampleSetup() {
	// These are the first lines of main.
	if err := termux.Setup(); err != nil {
		log.Print(err)
	}
	flag.Parse()
}
